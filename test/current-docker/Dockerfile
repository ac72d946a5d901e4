# A developer's machine: Docker with the containerd image store, and an account in the group docker, without sudo.
FROM debian:trixie-slim
RUN apt-get update \
 && apt-get install -y --no-install-recommends \
      ca-certificates chromium chromium-sandbox curl docker.io git iptables openssh-client procps shellcheck \
 && rm -rf /var/lib/apt/lists/*
RUN useradd --create-home --shell /bin/bash --groups docker developer
COPY daemon.json /etc/docker/
COPY docker-buildx docker-compose /usr/local/lib/docker/cli-plugins/
COPY boot /usr/local/bin/
ENV PATH=/opt/tools/bin:/opt/go/bin:$PATH NODE_EXTRA_CA_CERTS=/etc/ssl/certs/ca-certificates.crt
# With the containerd store, the official Docker provider builds only on Docker 28.3 or newer. Tests use the fallback.
ENV PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION=true
# The containerd store does not work on the container's own file system, because both are overlays.
VOLUME /var/lib/docker
ENTRYPOINT ["boot"]
