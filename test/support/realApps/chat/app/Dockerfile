FROM debian:trixie-slim
RUN apt-get update && apt-get install -y --no-install-recommends nodejs
WORKDIR /app
COPY . .
CMD ["node", "app.mjs"]
