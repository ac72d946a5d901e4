import { digestTemplate, readTemplate, TESTED_TEMPLATE_DIGEST } from "../../lib/haproxy/template";

test("TESTED_TEMPLATE_DIGEST in lib/haproxy/template.ts is current, so a first deployment has no warning", () => {
  expect(TESTED_TEMPLATE_DIGEST).toBe(digestTemplate(readTemplate()));
});
