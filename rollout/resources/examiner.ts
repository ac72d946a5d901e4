/**
 * The checks that HAProxy does not run: the container's own `healthcheck`, and the page to which the health check is
 * redirected. Many such checks have never worked, so each counts only if the serving version passes it.
 */
import { setTimeout as delay } from "node:timers/promises";
import { connectDocker, ignoreNotFound } from "../../lib/engine/connect";
import {
  readHealthcheck,
  runHealthcheck,
  type HealthcheckFailure,
} from "../../lib/engine/healthcheck";
import { formatLog, readLastRun } from "../../lib/engine/logs";
import { poll } from "../../lib/engine/poll";
import type { LastPage } from "../../lib/haproxy/protocol/control";
import type { DeclaredNode } from "../../lib/haproxy/protocol/declaration";
import { isHealthyStatus } from "../../lib/haproxy/serverStatus";
import type { Context } from "../../lib/provider/resourceType";
import { formatSet } from "../../lib/settings/hints";
import { suffixOf } from "../../lib/settings/nodeName";
import type { HealthCheck } from "../../lib/settings/version";
import { readySecondsOf, containerNameOf, type StepProperties } from "../inputs";
import { nameById, retryUntilDone, sendToBalancer, SLOW_POLL_INTERVAL_MS } from "./balancer";
import type { Surge } from "./containers";
import { selectIfNew } from "./health/visitorCheck";
import { StartupWatcher, type WatchTargets } from "./health/watch";
import { GateFailure, type Examiner, type WatchOptions } from "./stage";

/** A page can fail for a moment while the application warms up. With stop-first, visitors get these errors meanwhile. */
const PAGE_FAILS_FOR_MS = 3000;
const MAX_OUTPUT_LINES = 5;
const MAX_LINE_LENGTH = 300;

const acceptsRedirect = ({ status }: HealthCheck) => isHealthyStatus(302, status);

const isServerError = ({ status = 0 }: LastPage) => status >= 500;
const mayBeStarting = ({ status = 0 }: LastPage) => status >= 502 && status <= 504;

export function connectExaminer(step: StepProperties, context: Context, surge?: Surge): Examiner {
  const { balancer, __currentPort: currentPort, __health: health } = step;
  const readySeconds = readySecondsOf(step, context);
  const containerOf = (node: string) => connectDocker().getContainer(containerNameOf(step, node));
  const readLog = async (node: string) => formatLog(node, await readLastRun(containerOf(node)));

  async function passesHealthcheck({ name }: DeclaredNode): Promise<boolean> {
    const info = await containerOf(name).inspect().catch(ignoreNotFound);
    const check = info && readHealthcheck(info);
    // A test that hangs would delay each release by its timeout.
    if (!check || info.State.Health?.Status === "unhealthy") return false;
    return (await runHealthcheck(info.Id, check, context.signal)) === undefined;
  }

  async function passesRedirects(node: DeclaredNode, check: HealthCheck): Promise<boolean> {
    if (!acceptsRedirect(health)) return false;
    const outcome = await sendToBalancer(balancer, { do: "follow", node, health: check }, context);
    const page = "done" in outcome ? outcome.lastPage : undefined;
    return page?.status !== undefined && !isServerError(page);
  }

  async function requireRedirects(node: DeclaredNode, awaited: WatchTargets, isAdmitted: boolean) {
    const deadline = Date.now() + 1000 * readySeconds;
    let failingSince: number | undefined;
    for (;;) {
      const { lastPage } = await retryUntilDone(
        context,
        awaited,
        (readyMs, send) =>
          send(balancer, { do: "follow", node, health, ...(!isAdmitted && { readyMs }) }),
        { seconds: readySeconds },
      );
      if (!lastPage || !isServerError(lastPage)) return;
      failingSince ??= Date.now();
      if (Date.now() >= (mayBeStarting(lastPage) ? deadline : failingSince + PAGE_FAILS_FOR_MS)) {
        throw new GateFailure(explainPage(node.name, lastPage, await readLog(node.name)));
      }
      await delay(SLOW_POLL_INTERVAL_MS, undefined, { signal: context.signal });
    }
  }

  async function requireHealthcheck({ name }: DeclaredNode, awaited: WatchTargets): Promise<void> {
    const info = await containerOf(name).inspect();
    const check = readHealthcheck(info);
    if (!check) return;
    const withinMs = Math.max(1000 * readySeconds, check.startPeriodMs);
    const finished = new AbortController();
    const signal = AbortSignal.any([context.signal, finished.signal]);
    const watcher = new StartupWatcher({ ...awaited, waitingFor: [name] }, context);
    context.log("info", `waiting for the healthcheck of ${name}`, true);
    const repeatTest = () =>
      poll(
        () => runHealthcheck(info.Id, check, signal),
        (failure) => failure === undefined,
        { everyMs: SLOW_POLL_INTERVAL_MS, signal, withinMs: withinMs / 2 },
      );
    const testing = repeatTest().then(async (failure) => {
      if (!failure) return undefined;
      // The test may look for a worker, which would otherwise start only after the rollout.
      await surge?.starter.startWaitingWorkers?.(surge.nodes[0].container, context.signal);
      return repeatTest();
    });
    const failure = await Promise.race([testing, watcher.follow(signal)]).finally(() =>
      finished.abort(),
    );
    if (!failure) return;
    const cause = watcher.explain();
    const details = cause ? [cause] : await readLog(name);
    throw new GateFailure(explainHealthcheck(name, failure, withinMs, details));
  }

  function toTargets(node: DeclaredNode, options: WatchOptions): WatchTargets {
    const { ids = {}, mayReject, previousHealth = health } = options;
    const findNewCheck = () => selectIfNew(health, previousHealth);
    return { names: nameById(ids), appPort: node.port, mayReject, findNewCheck };
  }

  return {
    async findPassed(node, check) {
      // Only a rollback has this input. It is urgent, and its version has served before.
      if (currentPort) return { healthcheck: false, redirects: false };
      const [healthcheck, redirects] = await Promise.all([
        passesHealthcheck(node),
        passesRedirects(node, check),
      ]);
      return { healthcheck, redirects };
    },

    async require(gates, node, options, isAdmitted) {
      if (gates.redirects) await requireRedirects(node, toTargets(node, options), isAdmitted);
      if (gates.healthcheck) await requireHealthcheck(node, toTargets(node, options));
    },
  };
}

function explainPage(node: string, { path, status }: LastPage, log: string[]): string {
  const command = formatSet(`healthPath${suffixOf(node)}`, "PATH");
  return [
    `the health check of ${node} leads to ${path}, which returned ${status}; the previous version had no such error`,
    ...log,
    `Only if that error is intended, check another page: ${command}`,
  ].join("\n");
}

function explainHealthcheck(
  node: string,
  { output, result }: HealthcheckFailure,
  waitedMs: number,
  details: string[],
): string {
  const lines = output.split("\n").filter((line) => line.trim() !== "");
  return [
    `${node} still fails its healthcheck after ${Math.round(waitedMs / 1000)} s, which the previous version passed: ${result}`,
    ...lines.slice(-MAX_OUTPUT_LINES).map((line) => `  ${line.slice(0, MAX_LINE_LENGTH)}`),
    ...details,
    `If the test is outdated, correct it in the compose file or the Dockerfile. If it passes later: ${formatSet("readyTimeout", "SECONDS")}`,
  ].join("\n");
}
