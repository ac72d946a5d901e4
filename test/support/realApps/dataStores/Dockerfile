# Stands in for the official images of PostgreSQL and Redis, on machines that reach no image registry.
FROM debian:trixie-slim
RUN apt-get update && apt-get install -y --no-install-recommends postgresql redis-server \
 && install -d -o postgres -m 700 /var/lib/postgresql/data
ENV PATH=/usr/lib/postgresql/17/bin:$PATH PGDATA=/var/lib/postgresql/data
COPY --chmod=755 start-postgres /
STOPSIGNAL SIGINT
CMD ["setpriv", "--reuid=postgres", "--regid=postgres", "--init-groups", "/start-postgres"]
