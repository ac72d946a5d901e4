x-app: &app
  build: .
  environment:
    DOMAIN: ${DOMAIN:?}
    SECRET_KEY: ${SECRET_KEY:?}
    DB_PASSWORD: ${DB_PASSWORD:?}

services:
  web:
    <<: *app
    restart: unless-stopped
    ports: ["${WEB_PORT:-8000}:8000"]
    volumes: [uploads:/uploads]
    depends_on:
      migrate: { condition: service_completed_successfully }
  worker:
    <<: *app
    restart: unless-stopped
    command: python3 -m django work
    volumes: [uploads:/uploads:ro]
    depends_on:
      migrate: { condition: service_completed_successfully }
  migrate:
    <<: *app
    command: python3 -m django migrate
    depends_on:
      db: { condition: service_healthy }
  db:
    image: postgres:17
    restart: unless-stopped
    environment:
      POSTGRES_PASSWORD: ${DB_PASSWORD:?}
    volumes: [db:/var/lib/postgresql/data]
    healthcheck: { test: pg_isready -h 127.0.0.1 -U postgres, interval: 2s, retries: 60 }

volumes:
  db:
  uploads:
