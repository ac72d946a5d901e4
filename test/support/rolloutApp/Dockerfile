FROM debian:trixie-slim
RUN apt-get update && apt-get install -y --no-install-recommends nodejs python3
COPY app.mjs /srv/
CMD ["node", "/srv/app.mjs"]
