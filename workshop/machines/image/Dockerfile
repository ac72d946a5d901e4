# A Docker engine and a registry in a container. `npx scaling-lab machines` starts several as the machines of a Swarm on
# one computer. Tests use the image to restart an engine that runs a lab.
FROM debian:trixie-slim
RUN apt-get update \
 && apt-get install -y --no-install-recommends \
      ca-certificates dnsmasq-base docker.io docker-registry iptables s6 \
 && rm -rf /var/lib/apt/lists/*
COPY rootfs/ /
# Without this, the engine creates no IPv4 networks, because it cannot disable IPv6 in this container.
ENV DOCKER_ALLOW_IPV6_ON_IPV4_INTERFACE=1
# Docker's storage driver does not work on the container's own file system, because both are overlays.
VOLUME /var/lib/docker
# PID 1 is s6-svscan, so that the container keeps running when the engine exits.
ENTRYPOINT ["s6-svscan", "/etc/s6"]
