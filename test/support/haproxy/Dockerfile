# The balancer's HAProxy, with the files that haproxy.cfg needs, but without the configurator.
FROM debian:trixie-slim
RUN apt-get update \
 && apt-get install -y --no-install-recommends haproxy \
 && rm -rf /var/lib/apt/lists/* \
 && mkdir -p /opt/configurator /run/haproxy /var/lib/closed /var/lib/configurator \
 && cd /var/lib/configurator \
 && touch stats-file certificates \
 && echo outage >outage.html
