# The images of your cluster. All programs are installed, but only one runs in each container.
FROM debian:trixie-slim AS programs
RUN apt-get update \
 && apt-get install -y --no-install-recommends curl handlebars haproxy nodejs procps s6 serf \
 && rm -rf /var/lib/apt/lists/* /etc/haproxy/haproxy.cfg
COPY workshop/start/common/serf.json /etc/
COPY --chmod=755 workshop/start/common/render /usr/local/bin/

FROM programs AS node
# The same web application as in the finished lab. `npm start` has built it.
COPY images/dist/webapp/server.js /opt/webapp/
# With --chmod, your scripts are executable.
COPY --chmod=755 workshop/start/node/ /lab/
CMD ["node", "/opt/webapp/server.js"]

FROM programs AS ha
COPY --chmod=755 workshop/start/ha/ /lab/
CMD ["/lab/run.sh"]
