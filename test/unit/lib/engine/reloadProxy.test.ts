import { chooseReloads } from "../../../../lib/engine/reloadProxy";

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
