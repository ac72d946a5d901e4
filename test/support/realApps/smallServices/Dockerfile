FROM debian:trixie-slim AS base
RUN apt-get update && apt-get install -y --no-install-recommends nodejs python3
RUN apt-get update && apt-get install -y --no-install-recommends nginx
WORKDIR /srv

FROM base AS proxy
COPY default.conf /etc/nginx/conf.d/default.conf
COPY app/version /var/www/static/version
CMD ["nginx", "-g", "daemon off;"]

FROM base AS app
COPY app .
CMD ["python3", "-u", "server.py"]
