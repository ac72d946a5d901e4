FROM debian:trixie-slim
# As in the image php:fpm, the program is called php-fpm and listens on port 9000.
RUN apt-get update && apt-get install -y --no-install-recommends php-fpm && ln -sf php-fpm8.4 /usr/sbin/php-fpm
RUN sed -i 's|^listen = .*|listen = 9000|' /etc/php/8.4/fpm/pool.d/www.conf && mkdir -p /run/php
COPY . /var/www
EXPOSE 9000
STOPSIGNAL SIGQUIT
CMD ["php-fpm", "-F", "-O"]
