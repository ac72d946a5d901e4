/** The operations that the request `roll` stands for. Its fields are fixed, because all releases send or accept them. */
import type { RollRequest } from "../../../lib/haproxy/protocol/control";
import type { DeclaredNode } from "../../../lib/haproxy/protocol/declaration";

export type Operation = Admit | Canary | Drain;

/** Waits until the nodes are healthy, and sends them requests. */
export interface Admit {
  kind: "admit";
  nodes: DeclaredNode[];
}

/** Admits the first nodes with a new version, and compares them with the others. If they are worse, removes them. */
export interface Canary {
  kind: "canary";
  nodes: DeclaredNode[];
  /** Names of the nodes whose sticky clients take part. */
  replaces: string[];
  /** Maximum duration of the comparison, s; 0 for none. */
  seconds: number;
  isRestart?: boolean;
}

/** Takes nodes out of the balancer, and waits for their open requests. All nodes are given by their names. */
export interface Drain {
  kind: "drain";
  leaving: string[];
  /** The nodes that get the sticky clients of the leaving ones. */
  successors: string[];
  /** Nodes of which at least one has to pass a new health check after the drain. */
  watched: string[];
}

/** The operations in their order. Only older programs ask for two in one request. */
export function listOperations(request: RollRequest): Operation[] {
  const { arrived, compareSeconds, isRestart, leaving } = request;
  const operations: Operation[] = [];
  if (arrived.length > 0 && compareSeconds !== undefined) {
    const replaces = request.replaces ?? leaving;
    operations.push({
      kind: "canary",
      nodes: arrived,
      replaces,
      seconds: compareSeconds,
      isRestart,
    });
  } else if (arrived.length > 0) {
    operations.push({ kind: "admit", nodes: arrived });
  }
  if (leaving.length > 0) {
    const successors = request.successors ?? arrived.map(({ name }) => name);
    operations.push({ kind: "drain", leaving, successors, watched: request.watched ?? [] });
  }
  return operations;
}
