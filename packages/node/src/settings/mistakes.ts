/**
 * Settings that would otherwise be ignored or misread in silence. Each gets a warning. A serious
 * one stops the start of a member instead, before it founds the wrong cluster or writes outside its
 * volume.
 */

import { existsSync } from "node:fs";
import { hiddenFlaw, shown, trimmed } from "../basics/written.ts";
import { NodeConfigError } from "../errors.ts";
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

/** Throws `NodeConfigError` for the first serious mistake, after a warning for each other one. */
export function reportMistakes(mistakes: readonly Mistake[], warn: (line: string) => void): void {
  const fatal = mistakes.find(({ isSerious }) => isSerious);
  for (const one of mistakes) if (one !== fatal) warn(`${one.source} ${one.problem}`);
  if (fatal !== undefined) throw new NodeConfigError(fatal.source, fatal.problem);
}

/** For a client or a command, which reads only where the cluster is, perhaps from `others` too. */
export function warnOfVariables(
  warn: (line: string) => void,
  others: readonly string[] = [],
): void {
  const { env } = process;
  const mistakes = [...mistakesInNames(env), ...mistakesInValues(env, [...WHERE, ...others])];
  for (const { source, problem } of mistakes) warn(`${source} ${problem}`);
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

/** The same for one setting of any kind. `dir` is the directory that is named after it, if any. */
export function shellSyntaxIn(source: string, text: string, dir?: string): readonly Mistake[] {
  const problem = SHELL_SYNTAX.find(([syntax]) => syntax.test(trimmed(text)))?.[1];
  // A value that has swallowed the next lines is refused with that cause when it is read.
  if (problem === undefined || hiddenFlaw(text) !== undefined) return [];
  // If the user only corrected the setting, the member would leave that data behind.
  let move = [text, trimmed(text)].some(existsSync) ? ", and move what is at that path" : "";
  if (dir !== undefined && existsSync(dir)) move = `, and move the directory ${shown(dir)}`;
  return [{ source, problem: problem + move, isSerious: true }];
}
