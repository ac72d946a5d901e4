/**
 * What each command does with each kind of project. test/e2e/tools/slow/commands.cases.ts runs the rows in this order, and
 * test/unit/tools/cli/scope.test.ts fails if a command has no row, or if a row contradicts the command's declaration.
 */
import type { Kind } from "../../../tools/cli/scope";

/** One call of a command. */
export interface Call {
  args?: string[];
  /** The expected output. */
  says: RegExp;
  /** The expected exit code; 0 by default. */
  code?: number;
  /** Whether the command runs until Ctrl-C, which the test sends once the expected output has appeared. */
  isEndless?: boolean;
  /** What the user does before Ctrl-C. @param said the text that `says` has matched */
  use?: (said: string) => Promise<unknown>;
}

export type Cell = Call | "refused";

interface Row {
  /** The calls for every kind that `except` does not list. A refused command gets the arguments of the first call. */
  calls: Call[];
  except?: Partial<Record<Kind, Cell>>;
}

/** A command that the test does not run. */
interface Skipped {
  reason: string;
}

/** Waits for the live page's first event, which shows that the page has found the site. */
async function readFirstEvent(url: string): Promise<void> {
  const events = (await fetch(`${url}events`)).body!.getReader();
  await events.read();
  await events.cancel();
}

const NO_PREVIOUS = { args: ["--yes"], says: /has no previous version/, code: 1 };
/** The test project already has a stack with the name that the command needs for its temporary site. */
const NAME_TAKEN = { says: /needs the stack name \w+ for a temporary site/, code: 1 };
const ON_SWARM = { swarm: "refused" } as const;
const IN_PROGRAM = { program: "refused" } as const;

export const COMMAND_TABLE: Record<string, Row | Skipped> = {
  start: { calls: [{ says: /The site is up/ }] },
  init: {
    calls: [
      { says: /has a Pulumi\.yaml already|another Pulumi project|is a project already/, code: 2 },
    ],
  },
  setup: { calls: [{ says: /^/ }] },
  status: { calls: [{ says: /1 of 1 node serves/ }] },
  logs: { calls: [{ says: / ha\S* +\S/ }] },
  live: { calls: [{ says: /http:\/\/127\.0\.0\.1:\d+\//, isEndless: true, use: readFirstEvent }] },
  run: { calls: [{ args: ["echo", "in a node"], says: /in a node/ }] },
  node: {
    calls: [
      { args: ["add", "s9"], says: /s9 is in the balancer's rotation/ },
      { args: ["remove", "s9"], says: /Removed s9/ },
    ],
    except: { compose: { args: ["add", "s9"], says: /has no Serf agent/, code: 1 } },
  },
  close: { calls: [{ says: /The site is closed/ }], except: ON_SWARM },
  open: { calls: [{ says: /The site is open/ }], except: ON_SWARM },
  update: { calls: [{ says: /No newer images/ }] },
  repair: { calls: [{ says: /state matches what Docker runs|Resources:/ }] },
  restart: { calls: [{ says: /Done: replaced s1/ }], except: { ...IN_PROGRAM, ...ON_SWARM } },
  // Only the compose project has two versions, because its image is built in a second.
  rollback: {
    calls: [{ args: ["--yes"], says: /The site stays on this version/ }],
    except: { ...IN_PROGRAM, lab: NO_PREVIOUS, swarm: NO_PREVIOUS },
  },
  autoscale: {
    calls: [{ args: ["--min", "2", "--max", "2"], says: /1 → 2 nodes; done/, isEndless: true }],
  },
  // The working tree has the resource of another provider, and the commit does not.
  review: {
    calls: [{ args: ["HEAD"], says: /other:index:Record: \(create\)/, code: 1 }],
    except: IN_PROGRAM,
  },
  exercise: {
    calls: [{ args: ["0"], says: /Not yet/, code: 1 }],
    except: { ...IN_PROGRAM, ...ON_SWARM, compose: "refused" },
  },
  machines: { calls: [{ args: ["list"], says: /machine/ }] },
  blackfriday: { calls: [NAME_TAKEN] },
  bench: { calls: [NAME_TAKEN] },
  report: { reason: "it uses no container; test/e2e/workshop/slow/course.test.ts runs it" },
  pictures: { reason: "it needs a browser, and sends requests for ten minutes" },
  // Near the end, because a passphrase makes each later command take a second longer.
  passphrase: { calls: [{ says: /The passphrase is in|There is a passphrase already/ }] },
  clean: {
    calls: [{ args: ["--yes", "--volumes", "--certificates"], says: /Removed image/ }],
    except: IN_PROGRAM,
  },
};

/** The cells of a command for one kind; none if the test skips it. */
export function listCells(name: string, kind: Kind): Cell[] {
  const row = COMMAND_TABLE[name];
  if ("reason" in row) return [];
  const exception = row.except?.[kind];
  return exception ? [exception] : row.calls;
}

/** The arguments with which the command would do its work. */
export const argumentsOf = (name: string): string[] =>
  (COMMAND_TABLE[name] as Row).calls[0].args ?? [];
