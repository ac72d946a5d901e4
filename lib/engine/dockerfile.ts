/** Reads Dockerfiles. */
import { existsSync } from "node:fs";
import {
  DockerfileParser,
  ModifiableInstruction,
  Onbuild,
  PropertyInstruction,
  type Instruction as SyntaxNode,
} from "dockerfile-ast";
import { readDockerText } from "../text/readText";

export interface Instruction {
  /** The number of its first line. */
  line: number;
  /** In upper case, such as `COPY`. */
  name: string;
  /** Such as `--chown=node`. */
  flags: string[];
  /** The text after the flags. Continued lines are joined, so only a heredoc has several lines. */
  args: string;
  /** The arguments, without the content of a heredoc. For the JSON form, the elements of the array. */
  words: string[];
  /** The stages and images that `--from` or `--mount` names. */
  copiesFrom: string[];
  /** What `ARG` or `ENV` declares. */
  variables: { name: string; value?: string }[];
}

export interface Stage {
  /** In lower case, because Docker ignores the case. */
  name?: string;
  /** The image on which the stage is based, directly or through other stages. Variables are not expanded. */
  image: string;
  /** Begins with the instructions of the stages on which this one is based. */
  instructions: Instruction[];
}

export interface Dockerfile {
  instructions: Instruction[];
  stages: Stage[];
}

/** The text of a Dockerfile; empty if it is missing. */
export const readDockerfile = (path: string): string =>
  existsSync(path) ? readDockerText(path) : "";

/** By text. Many checks ask about the same Dockerfile, and the parser is slow. */
const parsed = new Map<string, Dockerfile>();

export function parseDockerfile(text: string): Dockerfile {
  if (!parsed.has(text)) {
    const nodes = DockerfileParser.parse(normalizeHeredocs(text)).getInstructions();
    const instructions = nodes.map(toInstruction);
    parsed.set(text, { instructions, stages: groupIntoStages(instructions) });
  }
  return parsed.get(text)!;
}

/**
 * The parser recognizes a heredoc only by a `<<` without a space after it. So it misses `<< EOF`, and takes the rest of
 * the file for a heredoc after `$((1 <<2))`. This removes the space if some line is the delimiter, and otherwise adds one.
 */
function normalizeHeredocs(text: string): string {
  const lines = new Set(text.split("\n").map((line) => line.trim()));
  return text.replace(/(<<-?)[ \t]*(\S+)/g, (_, operator: string, word: string) => {
    const delimiter = word.replace(/^(["'])(.*)\1$/, "$2");
    return lines.has(delimiter) ? operator + word : `<< ${word}`;
  });
}

function toInstruction(node: SyntaxNode): Instruction {
  const flags = node instanceof ModifiableInstruction ? node.getFlags() : [];
  const properties = node instanceof PropertyInstruction ? node.getProperties() : [];
  const args = node.getArgumentsContent()?.trim() ?? "";
  return {
    line: node.getRange().start.line + 1,
    name: node.getKeyword(),
    flags: flags.map((flag) => flag.toString()),
    args,
    words: splitIntoWords(args),
    copiesFrom: listCopiedFrom(node),
    variables: properties.map((property) => ({
      name: property.getName(),
      value: property.getValue() ?? undefined,
    })),
  };
}

/** The parser's own reading of the JSON form drops the spaces in a string. */
function splitIntoWords(args: string): string[] {
  const [firstLine] = args.split("\n");
  try {
    if (firstLine.startsWith("[")) return (JSON.parse(firstLine) as unknown[]).map(String);
  } catch (error) {
    // Docker reads invalid JSON as the shell form.
    if ((error as Error).name !== "SyntaxError") throw error;
  }
  return (firstLine.match(/\S+/g) ?? []).map(removeQuotes);
}

const removeQuotes = (word: string) => word.replace(/["']/g, "");

function listCopiedFrom(node: SyntaxNode | null): string[] {
  if (node instanceof Onbuild) return listCopiedFrom(node.getTriggerInstruction());
  if (!(node instanceof ModifiableInstruction)) return [];
  const names: string[] = [];
  for (const flag of node.getFlags()) {
    const name = flag.getName() === "from" ? flag.getValue() : flag.getOption("from")?.getValue();
    if (name) names.push(removeQuotes(name));
  }
  return names;
}

function groupIntoStages(instructions: Instruction[]): Stage[] {
  const stages: Stage[] = [];
  for (const instruction of instructions) {
    if (instruction.name === "FROM") {
      const [base = ""] = instruction.words;
      const parent = findStage(stages, base);
      stages.push({
        name: stageNameOf(instruction),
        image: parent?.image ?? base,
        instructions: [...(parent?.instructions ?? [])],
      });
    }
    stages.at(-1)?.instructions.push(instruction);
  }
  return stages;
}

/** The name in `FROM image AS name`, in lower case. */
export const stageNameOf = ({ words }: Instruction) => words.at(2)?.toLowerCase();

export const findStage = (stages: Stage[], name: string): Stage | undefined =>
  stages.findLast((stage) => stage.name === name.toLowerCase());

/**
 * The values that variables have after these instructions.
 *
 * @param overrides values of the build arguments; a missing one has the Dockerfile's default
 */
export function evaluateVariables(
  instructions: Instruction[],
  overrides: Record<string, string | null> = {},
): Map<string, string> {
  const values = new Map<string, string>();
  for (const { name, value } of instructions.flatMap(({ variables }) => variables)) {
    const override = overrides[name];
    if (typeof override === "string") values.set(name, override);
    else if (value !== undefined) values.set(name, expandVariables(value, values));
  }
  return values;
}

/** Expands `$NAME`, `${NAME}` and `${NAME:-default}`. The parser cannot, because it knows no build arguments. */
export function expandVariables(text: string, values: Map<string, string>): string {
  return text.replace(
    /\$(?:(\w+)|\{(\w+)(?::?-([^}]*))?\})/g,
    (_, plain: string | undefined, braced: string, fallback?: string) =>
      values.get(plain ?? braced) || (fallback ?? ""),
  );
}
