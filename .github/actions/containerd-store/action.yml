name: Use the containerd image store
description: New installations of Docker have this store, whatever the runner's image has.
runs:
  using: composite
  steps:
    - shell: bash
      run: |
        settings=$(sudo cat /etc/docker/daemon.json || echo '{}')
        jq 'del(."storage-driver") | .features."containerd-snapshotter" = true' <<<"$settings" | sudo tee /etc/docker/daemon.json
        sudo systemctl restart docker
