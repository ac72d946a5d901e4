/** Evidence that a step's check collects from the student's cluster. The report shows these files from logs/task N. */
import { existsSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { project } from "../../tools/setup/paths";
import { compose, type Cluster } from "./cluster";
import { STUDENT_CONFIG, EVENT_LOG, fetchText } from "./problems";

export const LOGS = "logs";

/** File contents by file name suffix. */
type Files = Record<string, string>;

const listRunning = ({ members }: Cluster) => members.filter(({ shouldRun }) => shouldRun);

const SOURCES = {
  stats: async (cluster) => ({
    "stats.html": (await fetchText(`${await cluster.findUrl()}stats`)) ?? "No stats page.",
  }),
  ps: async () => ({ "docker-ps.txt": await compose("ps") }),
  members: async ({ ha }) => ({ "members.txt": await ha.read("serf members") }),
  events: async ({ ha }) => ({ "serf.log": await ha.read(`cat ${EVENT_LOG}`) }),
  config: async ({ ha }) => ({ "haproxy.cfg": await ha.read(`cat ${STUDENT_CONFIG}`) }),
  files: async ({ ha }) => ({ "nodes.txt": await ha.read("ls /nodes") }),
  async logs(cluster) {
    const files: Files = {};
    for (const member of listRunning(cluster)) files[`${member.name}.log`] = await member.readLog();
    return files;
  },
  async inspect(cluster) {
    const files: Files = {};
    for (const { name, container } of listRunning(cluster)) {
      files[`inspect-${name}.json`] = JSON.stringify(await container.inspect(), undefined, 2);
    }
    return files;
  },
} satisfies Record<string, (cluster: Cluster) => Promise<Files>>;

export type EvidenceSource = keyof typeof SOURCES;

export interface StepName {
  id: string;
  task: number;
}

/** The state of the cluster at one moment of a check. */
export interface EvidenceSnapshot {
  title: string;
  /** Paths of the snapshot's files. Each begins with `logs/`. */
  paths: string[];
}

const folderOf = (task: number) => `${LOGS}/task ${task}`;

export class Evidence {
  private readonly snapshots: { title: string; files: Files }[] = [];

  constructor(private readonly cluster: Cluster) {}

  /** @param title only words and spaces, because it becomes part of the file names */
  async take(title: string, ...sources: EvidenceSource[]): Promise<void> {
    const files: Files = {};
    for (const source of sources) Object.assign(files, await SOURCES[source](this.cluster));
    this.snapshots.push({ title, files });
  }

  /** Never overwrites evidence, which shows the cluster at that step, with the failures that later steps fix. */
  save(step: StepName): void {
    if (listSnapshots(step).length > 0) return;
    const folder = join(project, folderOf(step.task));
    mkdirSync(folder, { recursive: true });
    for (const [i, { title, files }] of this.snapshots.entries()) {
      const stem = `${step.id}-${i + 1}-${title.replace(/\W+/g, "-")}`;
      for (const [suffix, text] of Object.entries(files)) {
        writeFileSync(join(folder, `${stem}.${suffix}`), text);
      }
    }
  }
}

/** Lists the saved snapshots of a step in the order in which they were taken. */
export function listSnapshots({ id, task }: StepName): EvidenceSnapshot[] {
  const folder = join(project, folderOf(task));
  const snapshots = new Map<string, EvidenceSnapshot>();
  for (const file of existsSync(folder) ? readdirSync(folder).sort() : []) {
    const [stem, words] = new RegExp(`^${id}-\\d+-([^.]+)`).exec(file) ?? [];
    if (stem === undefined || words === undefined) continue;
    const snapshot = snapshots.get(stem) ?? { title: words.replaceAll("-", " "), paths: [] };
    snapshot.paths.push(`${folderOf(task)}/${file}`);
    snapshots.set(stem, snapshot);
  }
  return [...snapshots.values()];
}
