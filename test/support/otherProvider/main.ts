/** A provider that has nothing to do with a site. It writes each operation into a file. */
import { appendFileSync } from "node:fs";
import { runPlugin } from "../../../lib/provider/pluginServer";
import type { Changes, ResourceType } from "../../../lib/provider/resourceType";

const record: ResourceType<{ file: string; text: string }> = {
  diff: (last, news): Changes => (last.text === news.text ? {} : { text: "update" }),
  apply: async ({ file }, { name }, last) =>
    appendFileSync(file, `${last ? "updated" : "created"} ${name}\n`),
  delete: async ({ file }, { name }) => appendFileSync(file, `deleted ${name}\n`),
};

void runPlugin({ version: "1.0.0", resources: { "other:index:Record": record } });
