import { readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { parse, stringify } from "yaml";
import { type ProxyNode, sortNodes } from "../../../lib/haproxy/render";
import { readFileIfExists, writeChanged } from "./files";

const EXTENSION = ".yaml";

/** Makes the folder contain exactly one file per node. Files that are up to date are not rewritten. */
export async function writeNodes(folder: string, nodes: readonly ProxyNode[]): Promise<void> {
  for (const node of nodes) {
    await writeChanged(join(folder, node.name + EXTENSION), stringify(node));
  }
  const names = new Set(nodes.map(({ name }) => name + EXTENSION));
  for (const file of await readdir(folder)) {
    if (!names.has(file)) await rm(join(folder, file), { recursive: true });
  }
}

/** The nodes in the folder, in natural order. */
export async function readNodes(folder: string): Promise<ProxyNode[]> {
  const files = (await readdir(folder)).filter((file) => file.endsWith(EXTENSION));
  const texts = await Promise.all(files.map((file) => readFileIfExists(join(folder, file))));
  return sortNodes(texts.flatMap((text) => (text ? [parse(text) as ProxyNode] : [])));
}
