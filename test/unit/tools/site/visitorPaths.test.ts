import type Docker from "dockerode";
import type { Visit } from "../../../../lib/haproxy/protocol/visit";
import { chooseAddress } from "../../../../tools/site/visitorPaths";

const HTTP: Visit = { host: "localhost", isTls: false, path: "/", port: 80 };
const HTTPS: Visit = { host: "shop.test", isTls: true, path: "/", port: 443 };

const publish = (IP: string | undefined, PublicPort: number, PrivatePort: number) =>
  ({ IP, PrivatePort, PublicPort, Type: "tcp" }) as Docker.Port;

test.each([
  [[HTTP], [publish("::", 8080, 80), publish("0.0.0.0", 8080, 80)], "http://127.0.0.1:8080"],
  [[{ ...HTTP, path: "/shop/" }], [publish("192.0.2.1", 81, 80)], "http://192.0.2.1:81/shop/"],
  [
    [HTTP, HTTPS],
    [publish("0.0.0.0", 80, 80), publish("0.0.0.0", 443, 443)],
    "http://127.0.0.1:80",
  ],
  [[HTTPS], [publish("127.0.0.1", 8443, 443)], "https://127.0.0.1:8443"],
  [[HTTP], [publish(undefined, 0, 80), publish("0.0.0.0", 443, 443)], undefined],
])("after the requests %j through a proxy with %j, the site is at %s", (visits, ports, url) => {
  expect(chooseAddress(visits, ports)?.url).toBe(url);
});
