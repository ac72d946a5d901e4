/** What a compose file needs, but git does not have. A pull request has no `.env`, and the server's is unknown. */
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { isWithin } from "../../hosting/checks/mountedFiles";
import type { ComposeModel } from "../../hosting/compose/model";
import {
  findComposeFile,
  readCompose,
  readVariables,
  type ComposeFile,
} from "../../hosting/compose/read";
import {
  chooseStandIn,
  listVariableUses,
  readComposeText,
  STAND_IN_VALUE,
  type ComposeText,
} from "./composeText";
import type { Copy } from "./copy";
import { findRoot, isIgnoredByGit } from "./git";

export interface CompletedCompose {
  /** Undefined without a compose file. */
  model?: ComposeModel;
  /** See ReviewSettings. */
  unknown: Record<string, string>;
}

const MISSING_FILE = /(?:stat|open) (\/.+): no such file/i;
const MISSING_VARIABLE = /required variable (\w+) is missing/;
const BLANK_VARIABLE = /"(\w+)" variable is not set/;

/** The variables of this process that have a stand-in value for the current stack. */
const standIns = new Set<string>();

function setStandIn(name: string, value: string): void {
  standIns.add(name);
  process.env[name] = value;
}

/**
 * Makes a stack's compose file readable, and lists what the server may have in another way.
 *
 * @param changed the files that differ between the two versions, relative to the repository
 * @throws if Compose still cannot read the file
 */
export function completeCompose(app: string, copy: Copy, changed: string[]): CompletedCompose {
  const { root, cwd, suppliedFiles } = copy;
  // All stacks share the copy and this process.
  for (const path of suppliedFiles.splice(0)) rmSync(join(root, path));
  for (const name of standIns) delete process.env[name];
  standIns.clear();
  const file = app === "" ? undefined : findComposeFile(resolve(cwd, app));
  if (!file) return { unknown: {} };

  const isEnvInGit = existsSync(join(file.folder, ".env"));
  supplyFile(join(file.folder, ".env"), copy);
  const changedPaths = changed.map((path) => join(root, path));
  const paths = [
    ...readdirSync(file.folder).map((name) => join(file.folder, name)),
    ...changedPaths,
  ];
  const texts = [...new Set(paths)].flatMap((path) => readComposeText(path) ?? []);
  const unset = supplyVariables(file, texts);
  const { model, warnings } = readWithStandIns(file, copy, unset);

  const unknown: CompletedCompose["unknown"] = {};
  const add = (name: string, value = "") => {
    unknown[name] = (unknown[name] ?? "") + value;
  };
  for (const path of suppliedFiles) add(`${path}, which is not in git`);
  const blank = warnings.flatMap((warning) => BLANK_VARIABLE.exec(warning)?.[1] ?? []);
  for (const name of [...standIns, ...blank]) add(`$${name}, which is not in git`);

  for (const { content, path } of texts.filter((text) => changedPaths.includes(text.path))) {
    if (!isReadByCompose(path, file)) {
      const canBeSelected = !isEnvInGit && !file.file && isWithin(path, file.folder);
      if (canBeSelected)
        add(
          `${relative(root, path)}, which COMPOSE_FILE in .env may select`,
          JSON.stringify(content),
        );
      continue;
    }
    for (const { key, name, text } of listVariableUses(content)) {
      if (unset.includes(name)) add(`$${name}, which is not in git`, `${key}=${text}\n`);
    }
    for (const [name, service] of Object.entries(content.services ?? {})) {
      if (isEnvInGit || name in model.services) continue;
      add(
        `the service ${name}, which COMPOSE_PROFILES in .env may select`,
        JSON.stringify(service),
      );
    }
  }
  return { model, unknown };
}

/** Supplies a file that git ignores, from this checkout or empty. @returns whether it did */
function supplyFile(absolute: string, { root, suppliedFiles }: Copy): boolean {
  const path = relative(root, absolute);
  if (path.startsWith("..") || existsSync(absolute) || !isIgnoredByGit(path)) return false;
  const original = join(findRoot(), path);
  mkdirSync(dirname(absolute), { recursive: true });
  if (existsSync(original)) copyFileSync(original, absolute);
  else writeFileSync(absolute, "");
  suppliedFiles.push(path);
  return true;
}

/** @returns the names of the variables that were unset */
function supplyVariables(file: ComposeFile, texts: ComposeText[]): string[] {
  const uses = texts.flatMap(({ content }) => listVariableUses(content));
  const names = [...new Set(uses.map(({ name }) => name))];
  const values = names.length > 0 ? readVariables(file, names) : {};
  for (const use of uses) {
    const standIn = chooseStandIn(use);
    if (standIn && !(use.name in values)) setStandIn(use.name, standIn);
  }
  return names.filter((name) => !(name in values));
}

/** Only Compose knows which env files and variables are required, and it names one at a time. */
function readWithStandIns(file: ComposeFile, copy: Copy, unset: string[]) {
  for (;;) {
    try {
      return readCompose(file);
    } catch (error) {
      const { message } = error as Error;
      const path = MISSING_FILE.exec(message)?.[1];
      const variable = MISSING_VARIABLE.exec(message)?.[1];
      if (variable && !standIns.has(variable)) {
        setStandIn(variable, STAND_IN_VALUE);
      } else if (!path || !supplyFile(path, copy)) {
        const reason = message.replaceAll(`${relative("", copy.root)}/`, "");
        const hint = `\nThe review has no value for ${unset.join(", ")}. If that is the cause, give it example values, in a workflow under \`env:\``;
        throw new Error(`app: ${reason}${unset.length > 0 ? hint : ""}`, { cause: error });
      }
    }
  }
}

/** Compose does not list the files of `include`, `extends` and overrides, but it fails if one of them is invalid. */
function isReadByCompose(path: string, file: ComposeFile): boolean {
  const aside = `${path}.aside`;
  // Writing to the file itself would follow a link, perhaps out of the copy.
  renameSync(path, aside);
  writeFileSync(path, "[");
  try {
    readCompose(file);
    return false;
  } catch (error) {
    if (!/yaml[: ]/.test((error as Error).message)) throw error;
    return true;
  } finally {
    renameSync(aside, path);
  }
}
