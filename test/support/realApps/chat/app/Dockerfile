FROM debian:trixie-slim
RUN apt-get update && apt-get install -y --no-install-recommends nodejs python3
WORKDIR /app
COPY . .
CMD ["node", "app.mjs"]
