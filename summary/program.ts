/** Digests of what a user edits besides the settings and the build contexts, by the name that a summary shows. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import * as pulumi from "@pulumi/pulumi";
import { isPackage, packageRoot } from "../images/buildContexts";
import { isEdited, listTemplateFiles, readTemplate } from "../lib/haproxy/template";
import type { LabConfig } from "../lib/settings/labConfig";
import { digestValue } from "../lib/state/digests";

type Digests = Record<string, string>;

export interface ProgramSources {
  /** The files from which haproxy.cfg is rendered. */
  templates: Digests;
  /** The lab's program, and the config keys that a user has added to it. */
  code: Digests;
  /** Set if the template is not the lab's own. */
  isTemplateEdited?: true;
}

export function readProgramSources({ haproxyLines }: LabConfig): ProgramSources {
  const templates: Digests = {};
  const code: Digests = {};
  if (haproxyLines) templates[haproxyLines] = digestText(haproxyLines);
  // Nobody edits an installed package.
  if (isPackage) return { templates, code };

  for (const file of listTemplateFiles()) templates[file] = digestText(join(packageRoot, file));
  for (const file of listProgramFiles()) code[file] = digestText(join(packageRoot, file));
  for (const [key, value] of Object.entries(pulumi.runtime.allConfig())) {
    if (!key.startsWith(`${pulumi.getProject()}:`)) code[key] = digestValue(value);
  }
  return { templates, code, ...(isEdited(readTemplate()) && { isTemplateEdited: true }) };
}

const digestText = (file: string) => digestValue(readFileSync(file, "utf8"));

function listProgramFiles(): string[] {
  // Editors leave files whose names begin with a dot.
  const names = readdirSync(join(packageRoot, "components")).filter((name) =>
    /^\w.*\.ts$/.test(name),
  );
  return ["index.ts", ...names.map((name) => `components/${name}`)];
}
