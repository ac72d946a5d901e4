import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isMountedSource, mountsSource } from "../../../../hosting/release/mountedSource";

const context = mkdtempSync(join(tmpdir(), "mounted-source-"));
afterAll(() => rmSync(context, { recursive: true }));

const IN_APP = "WORKDIR /app\nCOPY . .";

function toService(mount?: string) {
  const [source, target] = mount?.split(":") ?? [];
  const volumes = mount ? [{ type: "bind", source: join(context, source), target }] : [];
  return { build: { context }, volumes };
}

test.each([
  ["app.py", ".:/app", IN_APP, true],
  ["app.py", ".:/app", "WORKDIR /app\nCOPY app.py .", true],
  ["src/a.php", "src:/var/www/html", "COPY src/ /var/www/html/", true],
  ["src/a.py", "src:/app/src", IN_APP, true],
  ["app.py", "src:/app/src", IN_APP, false],
  ["app.py", ".:/site", IN_APP, false],
  ["settings.py", "settings.py:/app/settings.py", IN_APP, false],
  ["start.sh", ".:/app", `${IN_APP}\nCOPY ./start.sh /usr/local/bin/`, false],
  ["requirements/production.txt", ".:/app", IN_APP, false],
  ["Dockerfile", ".:/app", IN_APP, false],
])("%s with the mount %s and the lines %j: %s", (path, mount, lines, expected) => {
  writeFileSync(join(context, "Dockerfile"), `FROM x\n${lines}\n`);
  expect(isMountedSource(join(context, path), [toService(mount)])).toBe(expected);
});

test("a file that another service runs from its image is no mounted source", () => {
  writeFileSync(join(context, "Dockerfile"), `FROM x\n${IN_APP}\n`);
  const services = [toService(".:/app"), toService()];
  expect(isMountedSource(join(context, "app.py"), services)).toBe(false);
});

test.each([
  [".:/app", true],
  ["uploads:/app/uploads", false],
])("without git, the mount %s has source code: %s", (mount, expected) => {
  writeFileSync(join(context, "Dockerfile"), `FROM x\n${IN_APP}\n`);
  expect(mountsSource(toService(mount))).toBe(expected);
});
