import { isDeepStrictEqual } from "node:util";
import { isEdited, readTemplate } from "../../lib/haproxy/template";
import { TEMPLATE } from "../../lib/haproxy/templateLines";
import { listAddedWritableMounts } from "../../lib/plan/balancerMounts";
import type { Topology } from "../../lib/plan/topology";
import { findContainer } from "../../lib/state/lookup";
import type { StackState } from "../../lib/state/stackState";
import type { PendingEdit } from "../inputs";

/** Finds what a user has edited in haproxy.cfg since the last update. The new template of an upgrade does not count. */
export function findPendingEdit(
  { balancer, config }: Topology,
  recorded: StackState,
): PendingEdit | undefined {
  if (!recorded.proxy) return undefined;
  const files: string[] = [];
  const template = readTemplate();
  if (template !== recorded.template && (isEdited(template) || recorded.isTemplateEdited)) {
    files.push(TEMPLATE);
  }
  // The oldest states have no `ownLines`.
  const { ownLines = balancer.proxy.ownLines } = recorded.proxy;
  if (!isDeepStrictEqual(ownLines, balancer.proxy.ownLines)) {
    files.push(config.haproxyLines || "haproxyLines");
  }
  if (files.length === 0) return undefined;
  const added = listAddedWritableMounts(findContainer(recorded, balancer.containerName));
  return { files, canBeRefused: added.length === 0 };
}
