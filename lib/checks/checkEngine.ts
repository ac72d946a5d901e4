import type { Check } from "./host";

/** The oldest engine that the lab is tested with; older ones don't run on cgroup v2 hosts either. */
const MIN_ENGINE = { version: "20.10", api: "1.41" };

const INSTALL_URL = "https://docs.docker.com/engine/install/";

export const checkEngine: Check = (_, { engine }) => {
  const { isPodman, address, source, version, api } = engine;
  // Podman reports a sufficient API version, but cannot build the images.
  if (isPodman) {
    return [
      `the engine at ${address} (${source}) is Podman ${version}; this program needs Docker ${MIN_ENGINE.version} or newer. ` +
        `Install it (${INSTALL_URL}), and select it with: export DOCKER_HOST=unix:///var/run/docker.sock`,
    ];
  }
  if (api.localeCompare(MIN_ENGINE.api, "en", { numeric: true }) >= 0) return [];
  return [
    `the Docker engine at ${address} (${source}) is version ${version} with API ${api}; ` +
      `this program needs ${MIN_ENGINE.version} with API ${MIN_ENGINE.api} or newer`,
  ];
};
