/** What `docker compose` gets from the program, and what an error shows of its output. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runCompose } from "../../../../hosting/compose/run";

const { env } = process;
let folder: string;
beforeEach(() => (folder = mkdtempSync(join(tmpdir(), "compose-run-"))));
afterEach(() => {
  process.env = env;
  rmSync(folder, { recursive: true });
});

/** Runs `docker compose up` with a script in place of Docker's CLI. */
function up(script: string, variables: NodeJS.ProcessEnv = {}): Promise<void> {
  writeFileSync(join(folder, "docker"), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  process.env = { ...env, ...variables, PATH: `${folder}:${env.PATH}` };
  return runCompose({ project: "shop", folder }, "up");
}

test("COMPOSE_REMOVE_ORPHANS of the user has no effect, because Compose would refuse the command", async () => {
  const refuse =
    'case $COMPOSE_REMOVE_ORPHANS in false) ;; *) echo "cannot combine"; exit 1;; esac';
  await up(refuse, { COMPOSE_REMOVE_ORPHANS: "true" });
});

test("the reason of a failed migration comes first, without the progress", async () => {
  const output = `cat <<'END'
 Network shop_default  Creating
 db Pulling
 3c3a1fa1 Downloading [==>      ]  1.2MB/30MB
 3c3a1fa1 Pull complete
 db Pulled
 Container shop-migrate-1  Recreate
 Container shop-migrate-1  Recreated
service "migrate" didn't complete successfully: exit 3
END
exit 1`;
  const reason = /^service "migrate" didn't complete successfully: exit 3$/;
  await expect(up(output)).rejects.toThrow(reason);
});

test("if a busy engine times out, the error explains this and says to retry", async () => {
  const output = "echo 'DeadlineExceeded: context deadline exceeded'; exit 1";
  await expect(up(output)).rejects.toThrow(
    /because the machine is busy.* run the same command again$/,
  );
});
