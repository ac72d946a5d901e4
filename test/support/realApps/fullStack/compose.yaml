x-app: &app
  build: .
  env_file: .env
services:
  web:
    <<: *app
    restart: unless-stopped
    ports: ["127.0.0.1:${WEB_PORT}:8000"]
    volumes: [files:/files]
    depends_on: &after
      migrate: { condition: service_completed_successfully }
      redis: { condition: service_started }
  worker:
    <<: *app
    restart: unless-stopped
    command: python3 -m celery -A shop.tasks worker -c 1 -l warning
    depends_on: *after
  migrate:
    <<: *app
    command: python3 -m django migrate
    depends_on:
      db: { condition: service_healthy }
  db:
    image: e2e-fixture/postgres
    restart: unless-stopped
    environment:
      POSTGRES_DB: ${DB_NAME:-shop}
      POSTGRES_USER: ${DB_USER:-}
      POSTGRES_PASSWORD: ${DB_PASSWORD}
    volumes: [db:/var/lib/postgresql/data]
    healthcheck: { test: pg_isready -h 127.0.0.1, interval: 2s, retries: 60 }
  redis:
    image: e2e-fixture/redis
    restart: unless-stopped
    command: redis-server --protected-mode no
volumes: { db: {}, files: {} }
