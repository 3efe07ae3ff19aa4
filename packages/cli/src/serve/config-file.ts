/** The config file of `holdfast serve`: a JSON object with the names of the flags. */

import { readFileSync } from "node:fs";
import { escaped, shown, textIn } from "@holdfast/node";
import { CliError, lineOf, UsageError } from "../program/cli-error.ts";
import { type Flag, type Settings, secretRefusal, valueIn } from "../program/flags.ts";

/** Replaces `config` with the settings in that file. `note` names those that flags override. */
export function withConfigFile(
  settings: Settings,
  flags: readonly Flag[],
  note?: (line: string) => void,
): Settings {
  const file = settings.get("config");
  if (file === undefined) return settings;
  const read = readConfigFile(file, flags);
  const lost = [...settings.keys()].filter(
    (name) => read.has(name) && read.get(name) !== settings.get(name),
  );
  if (lost.length > 0)
    note?.(`ignores settings in ${file} for which there is a flag: ${lost.join(", ")}`);
  return new Map([...read, ...settings].filter(([name]) => name !== "config"));
}

/** The text of a config file, ours or etcd's. Throws `CliError`. */
export function readConfigText(file: string): string {
  try {
    return textIn(readFileSync(file));
  } catch (cause) {
    throw new CliError(`Cannot read config file ${file}: ${lineOf(cause)}`, { cause });
  }
}

/** Throws `CliError` if the file can't be read, and `UsageError` if its content is invalid. */
function readConfigFile(file: string, flags: readonly Flag[]): Settings {
  const settings = new Map<string, string>();
  for (const [name, value] of Object.entries(parse(file))) {
    const flag = flags.find((candidate) => candidate.name === name);
    if (flag === undefined || name === "config") {
      throw new UsageError(`Config file ${file} has an unknown setting: ${shown(name)}`);
    }
    const isSwitch = flag.value === undefined && typeof value === "boolean";
    const text = isSwitch ? String(value) : textOf(name, value);
    if (text === undefined) {
      throw new UsageError(`Config file ${file} has a value of the wrong type for ${name}`);
    }
    const read = valueIn(`${name} in ${file}`, flag.value ?? "", text);
    if (read === "") throw new UsageError(`Config file ${file} has an empty value for ${name}`);
    settings.set(name, read);
  }
  return settings;
}

function parse(file: string): object {
  const text = readConfigText(file);
  // This comes before parsing, because an error about the syntax would quote the secret.
  if (/[{,]\s*["']?secret["']?\s*:/i.test(text)) throw secretRefusal(`setting secret in ${file}`);
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (cause) {
    // The message may quote a part of the file, which may be a key or a secret.
    const why = lineOf(cause).replace(/,? ?(\.\.\.)?".*is not valid JSON$/s, "");
    // biome-ignore lint/style/useErrorCause: The cause has that quote too.
    throw new UsageError(`Config file ${file} is not JSON${why && `: ${escaped(why)}`}`);
  }
  if (typeof value !== "object" || value === null || Array.isArray(value)) {
    throw new UsageError(`Config file ${file} is not a JSON object`);
  }
  return value;
}

/**
 * Converts a value to the text that the flag would have. `peers` may also be an object: `{ "1":
 * "host:port", ... }`.
 */
function textOf(name: string, value: unknown): string | undefined {
  if (typeof value === "string") return value;
  if (typeof value === "number") return String(value);
  if (name !== "peers" || typeof value !== "object" || value === null) return undefined;
  const pairs = Object.entries(value);
  if (Array.isArray(value) || pairs.some(([, peer]) => typeof peer !== "string")) return undefined;
  return pairs.map(([id, peer]) => `${id}=${peer}`).join(",");
}
