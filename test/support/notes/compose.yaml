# A web service, a store with data in a volume, a job that must finish before the web service starts, and a worker.
services:
  web:
    build:
      context: .
      args:
        RELEASE: ${RELEASE:-1}
    command: web
    container_name: notes-web
    restart: always
    init: true
    user: "1234:1234"
    hostname: notes
    working_dir: /tmp
    stop_grace_period: 7s
    mem_limit: 300m
    cpus: 0.9
    shm_size: 32m
    read_only: true
    tmpfs: /run
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    ulimits: { nofile: { soft: 2048, hard: 4096 }, nproc: 500 }
    extra_hosts: ["partner.example:192.0.2.7"]
    labels: { shop.owner: someone }
    logging: { driver: json-file, options: { max-size: 1m } }
    healthcheck: { test: ["CMD", "true"], interval: 30s }
    environment:
      STORE: http://notes-store:9000
      PASSWORD: ${PASSWORD}
      LITERAL: "$$HOME costs $$5"
    ports:
      - "${WEB_PORT:-8000}:8000"
    volumes:
      - uploads:/uploads
      - /cache
    secrets: [key]
    depends_on:
      migration:
        condition: service_completed_successfully

  migration:
    build: .
    command: migration
    environment: { STORE: "http://store:9000" }
    depends_on:
      store:
        condition: service_healthy

  store:
    build: .
    command: store
    container_name: notes-store
    environment: { PASSWORD: "${PASSWORD}" }
    volumes:
      - data:/data
    healthcheck:
      test: python3 /app.py healthy
      interval: 1s
      retries: 60

  worker:
    build: .
    command: worker
    restart: unless-stopped
    environment: { WEB: "http://web:8000" }
    depends_on: [web]

secrets:
  key:
    file: ./key.txt

volumes:
  data:
  uploads:
