services:
  api:
    build: .
    ports: ["127.0.0.1:${WEB_PORT}:3000"]
