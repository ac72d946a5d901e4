/** The operations that the request `roll` stands for. Its fields are fixed, because the balancers of all releases accept them. */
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

export function parseOperation(request: RollRequest): Operation {
  const { arrived: nodes, compareSeconds: seconds, isRestart, leaving } = request;
  const { replaces = [], successors = [], watched = [] } = request;
  if (nodes.length === 0) return { kind: "drain", leaving, successors, watched };
  if (seconds === undefined) return { kind: "admit", nodes };
  return { kind: "canary", nodes, replaces, seconds, isRestart };
}
