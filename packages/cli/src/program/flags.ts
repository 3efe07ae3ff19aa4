/** Parses command lines. Each flag must be known and may appear once. Errors name the flag. */

import { parseArgs } from "node:util";
import { HAS_KEY, hasKey, pathIn, shown, trimmed } from "@holdfast/node";
import { asUsage, UsageError } from "./cli-error.ts";

export interface Flag {
  /** Name without dashes, also used in the config file. */
  readonly name: string;
  /** Placeholder for the value in the help text. Absent for a switch. */
  readonly value?: string;
  readonly help: string;
}

export const JSON_FLAG: Flag = { name: "json", help: "Print JSON" };

/** Available for every command. */
const HELP: Flag = { name: "help", help: "Show this help" };

/** Settings by flag name. Switches have the value "true". */
export type Settings = ReadonlyMap<string, string>;

/** Parses flags. Throws `UsageError` if there are other arguments, too. */
export function parseFlags(call: string, flags: readonly Flag[], argv: string[]): Settings {
  const { settings, operands } = parseArguments(call, flags, argv);
  const [unexpected] = operands;
  if (unexpected === undefined) return settings;
  throw new UsageError(`Unexpected argument ${shown(unexpected)}; see ${call} --help`);
}

/**
 * Separates flags from operands. Throws `UsageError` for unknown or incomplete flags. `call` is the
 * command, for error messages.
 */
export function parseArguments(
  call: string,
  flags: readonly Flag[],
  argv: string[],
): { readonly settings: Settings; readonly operands: readonly string[] } {
  const known = new Map([...flags, HELP].map((flag) => [flag.name, flag]));
  const options: Record<string, { type: "string" | "boolean"; short?: string }> = {};
  for (const flag of known.values()) {
    options[flag.name] = { type: flag.value === undefined ? "boolean" : "string" };
  }
  options[HELP.name] = { type: "boolean", short: "h" };
  const { tokens } = parseArgs({ args: argv, options, strict: false, tokens: true });
  const settings = new Map<string, string>();
  const operands = new Map<number, string>();
  const usageError = (what: string): UsageError => new UsageError(`${what}; see ${call} --help`);
  for (const token of tokens) {
    const word = argv[token.index] ?? "";
    // A negative number is an operand. Each of its digits comes as a flag.
    const isOperand = token.kind === "positional" || /^-\d/.test(word);
    if (isOperand) operands.set(token.index, word);
    if (isOperand || token.kind !== "option") continue;
    const flag = known.get(token.name);
    if (flag === undefined) throw unknownFlag(token.rawName, usageError);
    if (settings.has(flag.name)) throw usageError(`Flag --${flag.name} appears twice`);
    settings.set(
      flag.name,
      checkedValue(flag, token.value, token.inlineValue === true, usageError),
    );
  }
  return { settings, operands: [...operands.values()] };
}

/** The error for a secret in a place that others can read. `place` is like "flag --secret". */
export function secretRefusal(place: string): UsageError {
  return new UsageError(
    `There is no ${place}, where other users could read it: set the variable HOLDFAST_SECRET`,
  );
}

function unknownFlag(written: string, usageError: (what: string) => UsageError): UsageError {
  if (written === "--secret") return secretRefusal("flag --secret");
  return usageError(`Unknown flag ${shown(written)}`);
}

function checkedValue(
  flag: Flag,
  value: string | undefined,
  inline: boolean,
  usageError: (what: string) => UsageError,
): string {
  if (flag.value === undefined) {
    if (value !== undefined) throw usageError(`Flag --${flag.name} takes no value`);
    return "true";
  }
  // In `--dir --id 1` the value is missing. A value that starts with dashes can be given as
  // `--dir=--x`.
  const read = valueIn(`--${flag.name}`, flag.value, value ?? "");
  if (read === "" || (!inline && read.startsWith("--"))) {
    throw usageError(`Flag --${flag.name} needs a value: ${flag.value}`);
  }
  return read;
}

/**
 * Trims the value of the flag or operand `source`. Its placeholder marks paths, and data to keep as
 * is. Throws `UsageError`.
 */
export function valueIn(source: string, placeholder: string, text: string): string {
  if (/KEY|VALUE|PREFIX|JSON/.test(placeholder)) return text;
  if (hasKey(text)) throw new UsageError(`${source} ${HAS_KEY}`);
  return /DIR|FILE/.test(placeholder) ? asUsage(() => pathIn(source, text)) : trimmed(text);
}

/** The list of flags in a help text. */
export function describeFlags(flags: readonly Flag[]): string {
  const rows = [...flags, HELP].map((flag) => ({
    left: `--${flag.name}${flag.value === undefined ? "" : ` ${flag.value}`}`,
    help: flag.help,
  }));
  const width = Math.max(...rows.map((row) => row.left.length));
  return rows.map((row) => `  ${row.left.padEnd(width)}  ${row.help}`).join("\n");
}

/** Returns the whole number in a setting, or `fallback` if it is absent. Throws `UsageError`. */
export function wholeNumber(
  settings: Settings,
  name: string,
  limits: { readonly fallback?: number | undefined; readonly min: number; readonly max: number },
): number {
  if (!settings.has(name) && limits.fallback !== undefined) return limits.fallback;
  const text = required(settings, name);
  const number = /^\d{1,16}$/.test(text) ? Number(text) : Number.NaN;
  if (!(number >= limits.min && number <= limits.max)) {
    const range = `a whole number from ${limits.min} to ${limits.max}`;
    throw new UsageError(`--${name} must be ${range}, got ${shown(text)}`);
  }
  return number;
}

/** Returns a setting. Throws `UsageError` if it is absent. */
export function required(settings: Settings, name: string): string {
  const text = settings.get(name);
  if (text === undefined) throw missing(name);
  return text;
}

export function missing(name: string): UsageError {
  return new UsageError(`--${name} is missing`);
}
