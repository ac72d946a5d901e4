import { isOpenToLocalNetwork, type EngineKind } from "../../../../lib/checks/localNetwork";
import type { LabConfig } from "../../../../lib/settings/labConfig";
import { LAB, SWARM_LAB } from "../../../support/data/labConfig";
import { renderFor } from "../../../support/data/render";

const DEBIAN = {
  ServerVersion: "26.1.5+dfsg1",
  OperatingSystem: "Debian GNU/Linux 13 (trixie)",
  SecurityOptions: ["name=seccomp,profile=builtin"],
};

test.each<[string, EngineKind, boolean]>([
  ["Docker 20.10", { ServerVersion: "20.10.24+dfsg1" }, true],
  ["Docker 27", { ServerVersion: "27.5.1" }, true],
  ["Docker 28", { ServerVersion: "28.0.0" }, false],
  ["a rootless engine", { SecurityOptions: ["name=cgroupns", "name=rootless"] }, false],
  ["Docker Desktop", { OperatingSystem: "Docker Desktop" }, false],
  ["OrbStack", { OperatingSystem: "OrbStack" }, false],
])("%s (%j) is open to the local network: %s", (_, change, isOpen) => {
  expect(isOpenToLocalNetwork({ ...DEBIAN, ...change })).toBe(isOpen);
});

test.each<[string, LabConfig, boolean]>([
  ["a loopback adminAddress", LAB, true],
  ["another adminAddress", { ...LAB, adminAddress: "0.0.0.0" }, false],
  ["a Swarm", SWARM_LAB, false],
])("whether haproxy.cfg rejects the local network for %s", (_, config, hasRules) => {
  const rule = "tcp-request connection reject if { dst 10.20.30.0/24 } !{ src 10.20.30.0/24 }";
  expect(renderFor(config, false)).not.toContain(rule);
  expect(renderFor(config, true).includes(rule)).toBe(hasRules);
});
