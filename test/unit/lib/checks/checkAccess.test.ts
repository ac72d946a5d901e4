import { checkAccess, checkClosed } from "../../../../lib/checks/checkAccess";
import type { Gap } from "../../../../lib/haproxy/accessGaps";
import { splitCustomSections } from "../../../../lib/haproxy/customSections";
import { buildProxySettings } from "../../../../lib/haproxy/proxySettings";
import { readApp } from "../../../../lib/plan/app";
import { planHealthCheck } from "../../../../lib/plan/healthCheck";
import type { LabConfig } from "../../../../lib/settings/labConfig";
import { LAB, SWARM_LAB } from "../../../support/data/labConfig";

const PASSWORD = { sitePassword: "correct horse" };

/** @param kind the kind of an extra gap, as a compose file would add it */
function check(lines: string, change: Partial<LabConfig> = {}, kind?: Gap["kind"]) {
  const config = { ...LAB, haproxyLines: "lines.cfg", ...change };
  const sections = splitCustomSections(`frontend\n${lines}`, config.sitePassword !== "");
  const { gaps = [], ownLines } = buildProxySettings(
    config,
    planHealthCheck(LAB, readApp(LAB)),
    sections,
  );
  const added = kind ? [{ kind, text: "a path" }] : [];
  return checkAccess(config, { gaps: [...gaps, ...added], ownLines });
}

test("a password is refused if visitors can bypass the balancer, and the message hides it", () => {
  expect(check("", PASSWORD, "address").problems).toEqual([]);
  expect(check("", PASSWORD, "login").warnings).toEqual([
    expect.stringMatching(/log in:\n {2}a path$/),
  ]);
  expect(check("", PASSWORD, "bypass").problems).toEqual([
    'sitePassword: got "[13 characters]", expected nothing, because visitors can bypass the balancer:\n  a path',
  ]);
});

test.each<[string, Gap["kind"], "refused" | "warned" | "accepted"]>([
  ["http-request deny if { path_beg /internal }", "bypass", "refused"],
  ["redirect location /login", "bypass", "refused"],
  ["use_backend other", "bypass", "refused"],
  ["http-response set-header x-frame-options DENY", "bypass", "warned"],
  ["timeout client 5m # http-request deny", "bypass", "accepted"],
  ["http-request deny if { src 192.0.2.1 }", "address", "refused"],
  ["acl office src,ipmask(24) 192.0.2.0", "address", "refused"],
  ["http-request set-header x-a %[src]", "address", "refused"],
  ["http-request deny if { path_beg /src } { hdr(x-src) -m found }", "address", "accepted"],
  ["http-request deny if { hdr_beg(Host) admin. }", "host", "refused"],
  ["http-request deny if { hdr(x-host) a }", "host", "accepted"],
  ["http-request allow if { path /webhook }", "path", "refused"],
  ["http-request deny if METH_POST", "path", "accepted"],
  ["http-request redirect scheme https unless { ssl_fc }", "tls", "refused"],
  ["tcp-request session reject", "session", "refused"],
  ["tcp-request session reject", "connection", "accepted"],
])("%s, with a gap of the kind %s, is %s", (line, kind, expected) => {
  const named = [expect.stringMatching(/^haproxyLines: .*\n {2}a path$/)];
  expect(check(line, {}, kind)).toEqual({
    problems: expected === "refused" ? named : [],
    warnings: expected === "warned" ? named : [],
  });
  expect(check(line)).toEqual({ problems: [], warnings: [] });
});

const BY_ADDRESS = "http-request deny if { src 192.0.2.1 }";

test.each<[string, Partial<LabConfig>, string]>([
  ["", { ...PASSWORD, publishAddress: "0.0.0.0" }, "set nodePorts 0"],
  [BY_ADDRESS, { publishAddress: "0.0.0.0,::", nodePorts: 0 }, "IPv6 visitors"],
  [BY_ADDRESS, { ...SWARM_LAB, publishMode: "ingress" }, "routing mesh"],
  ["tcp-request connection reject", { domain: "a.test", sharePorts: true }, "the shared proxy"],
  ["tcp-request content reject", {}, "can accept a request before"],
  ["stats uri /stats", {}, "while the site is closed"],
  ["http-request track-sc4 src", {}, "the other counters"],
  ["http-request return string secret\nhttp-request allow", PASSWORD, "after the last"],
])("%j with %j is refused", (lines, change, reason) => {
  const { problems } = check(lines, change);
  expect(problems).toEqual([expect.stringContaining(reason)]);
  expect(problems[0]).not.toContain("secret");
});

test("node ports on a loopback address are no bypass, which includes every site with domain", () => {
  expect(check("", PASSWORD).problems).toEqual([]);
  const open = { ...PASSWORD, domain: "a.test", publishAddress: "0.0.0.0" };
  expect(check("", open).problems).toEqual([]);
});

test("an update cannot open a new path into a closed site", () => {
  const gaps: Gap[] = [{ kind: "bypass", text: "a path" }];
  const update = (recorded: object) => checkClosed({ gaps }, { resources: [], ...recorded });
  const resources = [{ type: "lab:index:ComposeServices" }];
  const refused = [expect.stringMatching(/scaling-lab open\n {2}a path$/)];
  expect(update({ proxy: {} })).toEqual(refused);
  expect(update({ proxy: { gaps: [] }, resources })).toEqual(refused);
  expect(update({ proxy: { gaps }, resources })).toEqual([]);
  // An older version closed the site without recording its gaps.
  expect(update({ proxy: {}, resources })).toEqual([]);
});
