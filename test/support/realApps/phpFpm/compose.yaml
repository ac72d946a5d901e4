services:
  nginx:
    image: nginx:alpine
    restart: unless-stopped
    ports: ["127.0.0.1:${WEB_PORT}:80"]
    volumes:
      - ./docker/default.conf:/etc/nginx/conf.d/default.conf:ro
      - ./public:/var/www/public:ro
    depends_on: [app]
  app:
    build: .
    restart: unless-stopped
