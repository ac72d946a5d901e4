import { connectDocker } from "../../../../lib/engine/connect";
import { runInContainer } from "../../../../lib/engine/exec";
import { chooseReloads, reloadProxy } from "../../../../lib/engine/reloadProxy";

jest.mock("../../../../lib/engine/connect");
jest.mock("../../../../lib/engine/exec");

test.each([
  [["postgres", "postgres: checkpointer"], []],
  [["sleep infinity"], []],
  [["tail -f /var/log/nginx", "/bin/sh -c cron && apache2 -v"], []],
  [["nginx: master process nginx -g daemon off;", "nginx: worker process"], ["nginx"]],
  [["/sbin/docker-init -- /start", "/usr/sbin/nginx -g daemon off;"], ["nginx"]],
  [["/usr/sbin/apache2 -DFOREGROUND", "/usr/sbin/apache2 -DFOREGROUND"], ["apache2ctl"]],
  [["httpd -DFOREGROUND"], ["httpd"]],
  [["haproxy -W -db -f /usr/local/etc/haproxy/haproxy.cfg"], ["sh"]],
])("a container that runs %j is reloaded with %j", (commands, programs) => {
  const Processes = commands.map((command) => ["root", "7", "1", "0", "?", command]);
  expect(chooseReloads({ Processes }).map(([program]) => program)).toEqual(programs);
});

test.each([
  [["postgres"], []],
  [["nginx", "-g", "daemon off;"], ["nginx"]],
  [["httpd-foreground"], ["httpd"]],
])("without ps, the command %j is reloaded with %j, and no warning", async (Args, programs) => {
  const container = {
    top: () => Promise.reject(Object.assign(new Error("ps: not found"), { statusCode: 500 })),
    inspect: async () => ({ Path: "docker-entrypoint.sh", Args }),
  };
  jest.mocked(connectDocker).mockReturnValue({ getContainer: () => container } as never);
  const run = jest.mocked(runInContainer).mockReset();
  run.mockResolvedValue({ exitCode: 0, stdout: "", stderr: "" });
  const warn = jest.fn();
  await reloadProxy("shop-db-1", { warn });
  expect(run.mock.calls.map(([, [program]]) => program)).toEqual(programs);
  expect(warn).not.toHaveBeenCalled();
});
