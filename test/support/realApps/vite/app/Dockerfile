FROM debian:trixie-slim
RUN apt-get update && apt-get install -y --no-install-recommends nginx \
 && ln -sf /dev/stdout /var/log/nginx/access.log
COPY dist version /var/www/html/
# As in the official image, nginx stops gracefully.
STOPSIGNAL SIGQUIT
CMD ["nginx", "-g", "daemon off;"]
