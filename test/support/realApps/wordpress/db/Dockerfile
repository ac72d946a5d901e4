FROM debian:trixie-slim
RUN apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends mariadb-server \
 && install -d -o mysql /run/mysqld
COPY init.sql /
CMD ["mariadbd", "--user=mysql", "--bind-address=0.0.0.0", "--skip-name-resolve", "--init-file=/init.sql"]
