/**
 * Settings that would otherwise be ignored or misread in silence. Each gets a warning. A serious
 * one stops the first start of a member instead, before it founds the wrong cluster or writes
 * outside its volume. It never stops a member that has data: earlier releases ran with such
 * settings, and an upgrade must not take their clusters down.
 */

import { existsSync } from "node:fs";
import { lineEndFlaw, pathIn, shown, trimmed } from "../basics/written.ts";
import { NodeConfigError } from "../errors.ts";
import { hasData } from "./odd-directory.ts";
import { type Env, nearestName, unknownVariables, VARIABLE_NAMES } from "./variable-names.ts";

export interface Mistake {
  /** The setting as it was given, such as `--dir` or `HOLDFAST_DIR`. */
  readonly source: string;
  /** Continues a sentence that starts with the source. It shows no value, which may be a secret. */
  readonly problem: string;
  readonly isSerious?: boolean;
}

/** The variables that say where the other members are. */
const WHERE = ["HOLDFAST_DISCOVER", "HOLDFAST_MEMBERS"];
const NO_ADDRESS = /^(\d*|true|false|on|off|yes|no)$/i;

/** `docker run --env-file`, systemd and Kubernetes pass on some or all of these as they are. */
const SHELL_SYNTAX: readonly (readonly [RegExp, string])[] = [
  [/(^|[\s"'])#/, "has a comment in its value: move the comment to a line of its own"],
  [
    /\$[A-Za-z_({]|%\w+%|\{\{|`/,
    "has a placeholder that nothing has expanded: write the value itself",
  ],
  [/^~/, "begins with a ~ that no shell has expanded: write the whole path"],
  [/^["'][^"']*$|^[^"']*["']$/, "has a quote without its partner: remove the quotes"],
];

/** Warns of each. Throws `NodeConfigError` for a serious one if `dir` is given and has no data. */
export function reportMistakes(
  mistakes: readonly Mistake[],
  warn: (line: string) => void,
  dir?: string,
): void {
  const fatal = mistakes.find(({ isSerious }) => isSerious && dir !== undefined && !hasData(dir));
  for (const one of mistakes) if (one !== fatal) warn(`${one.source} ${one.problem}`);
  if (fatal !== undefined) throw new NodeConfigError(fatal.source, fatal.problem);
}

/** For a client or a command, which reads only where the cluster is, perhaps from `others` too. */
export function warnOfVariables(
  warn: (line: string) => void,
  others: readonly string[] = [],
): void {
  const { env } = process;
  reportMistakes([...mistakesInNames(env), ...mistakesInValues(env, [...WHERE, ...others])], warn);
}

/** Unknown variables. `isAlone` says that the other settings make a cluster of one. */
export function mistakesInNames(env: Env, isAlone = false): readonly Mistake[] {
  return unknownVariables(env).map(({ name, text, meant }) => {
    // A program may have variables of its own, so only a near miss is serious, and no switch
    // or number that happens to have such a name.
    const isNearMiss = nearestName(name, WHERE) !== undefined;
    const hint = meant === undefined ? "" : `: did you mean ${meant}?`;
    const problem = `is not a variable that Holdfast reads${hint}`;
    return {
      source: shown(name),
      problem,
      isSerious: isAlone && isNearMiss && !NO_ADDRESS.test(trimmed(text)),
    };
  });
}

/** What only a shell would have understood in the values of these variables. */
export function mistakesInValues(
  env: Env,
  names: readonly string[] = VARIABLE_NAMES,
): readonly Mistake[] {
  return Object.entries(env).flatMap(([written, text]) => {
    const source = trimmed(written);
    if (text === undefined || !names.includes(source)) return [];
    // The other variables are refused where their being empty matters.
    const isDropped = source === "HOLDFAST_PRIORITY" && trimmed(text) === "";
    return isDropped
      ? [{ source, problem: "is empty, and has no effect" }]
      : shellSyntaxIn(source, text);
  });
}

/** The same for one setting of any kind. A path that exists may really have such a name. */
export function shellSyntaxIn(source: string, text: string): readonly Mistake[] {
  const problem = SHELL_SYNTAX.find(([syntax]) => syntax.test(trimmed(text)))?.[1];
  // A value that has swallowed the next lines is refused with that cause when it is read.
  if (problem === undefined || lineEndFlaw(text) !== undefined) return [];
  if (!existsSync(pathIn(text))) return [{ source, problem, isSerious: true }];
  return [
    { source, problem: `${problem}, and move what is at that path, unless you mean this name` },
  ];
}
