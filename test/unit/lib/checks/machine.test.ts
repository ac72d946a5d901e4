import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { ComposeModel } from "../../../../hosting/compose/model";
import { checkMounts, listMounts } from "../../../../hosting/checks/mounts";
import { listAddressWarnings } from "../../../../lib/checks/addressWarnings";
import type { DeclaredLab, Host } from "../../../../lib/checks/host";
import { parseMachineFacts } from "../../../../lib/checks/machine";
import { planTopology } from "../../../../lib/plan/planTopology";
import { LAB } from "../../../support/data/labConfig";

const ROUTES = `Iface	Destination	Gateway 	Flags	RefCnt	Use	Metric	Mask		MTU	Window	IRTT
eth0	00000000	0100000A	0003	0	0	0	00000000	0	0	0
eth0	0000000A	00000000	0001	0	0	0	0000FFFF	0	0	0
`;
const ADDRESSES = `Main:
  +-- 0.0.0.0/0 3 0 5
     |-- 10.0.0.0
        /16 link UNICAST
     |-- 10.0.1.5
        /32 host LOCAL
     |-- 10.0.255.255
        /32 link BROADCAST
Local:
     |-- 10.0.1.5
        /32 host LOCAL
`;

test("parses the ports, files, addresses and routes of a remote machine", () => {
  const listener = "   0: 0501000A:0050 00000000:0000 0A 00000000:00000000\n";
  const output = (nonlocalBind: string) =>
    ["/home/me/my shop", ROUTES, ADDRESSES, "1024\n", nonlocalBind, listener, ""].join("\0");
  const wanted = ["0.0.0.0", "10.0.1.5", "127.0.0.1", "192.0.2.1"];
  const ports = wanted.flatMap((ip) => [80, 81].map((port) => ({ ip, port })));
  const used = { "0.0.0.0:80": "EADDRINUSE", "10.0.1.5:80": "EADDRINUSE" };
  expect(parseMachineFacts(output("1\n"), ports).refused).toEqual(used);
  expect(parseMachineFacts(output("0\n"), ports)).toEqual({
    refused: { ...used, "192.0.2.1:80": "EADDRNOTAVAIL", "192.0.2.1:81": "EADDRNOTAVAIL" },
    missing: ["/home/me/my shop"],
    routes: [
      { network: "10.0.1.5/32", interface: "eth0" },
      { network: "0.0.0.0/0", interface: "eth0", gateway: "10.0.0.1" },
      { network: "10.0.0.0/16", interface: "eth0" },
    ],
    neighbours: 1024,
  });
});

test("mounted local files that the server lacks are refused by name", () => {
  const folder = mkdtempSync(join(tmpdir(), "mounts-"));
  const bind = (source: string) => ({ type: "bind", source, target: "/there" });
  const model: ComposeModel = {
    name: "shop",
    services: {
      web: {
        volumes: [bind(folder), bind("/nowhere"), { type: "volume", source: "data", target: "/" }],
      },
      db: { secrets: [{ source: "password" }, { source: "typed" }] },
    },
    secrets: { password: { file: __filename }, typed: { environment: "TYPED" } },
  };
  const app = { compose: { model } } as DeclaredLab["topology"]["app"];
  try {
    expect(listMounts(app)).toEqual([
      { name: "web", path: folder },
      { name: "db", path: __filename },
    ]);
    const host = { engine: { address: "ssh://server" }, missing: [__filename] } as unknown as Host;
    expect(checkMounts({ topology: { app } } as DeclaredLab, host)).toEqual([
      `app: db mounts ${__filename}, which is on this computer, but not on the server ssh://server; ` +
        "copy it into the image with COPY in the Dockerfile, or use a volume",
    ]);
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test.each([
  ["127.0.0.1", ["publishAddress: only far itself can open the site at 127.0.0.1"]],
  ["0.0.0.0", []],
])("a site on a server at %s has these warnings: %j", (publishAddress, warnings) => {
  const config = { ...LAB, publishAddress };
  const engine = { server: { host: "far", login: "far" } };
  const host = { containers: [], engine, networks: [] } as unknown as Host;
  const messages = listAddressWarnings({ config, topology: planTopology(config) }, host);
  expect(messages.map((text) => text.split(";")[0])).toEqual(warnings);
});
