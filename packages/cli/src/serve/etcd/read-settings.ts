/** Collects etcd's settings: from flags in Go's syntax and `ETCD_*` variables, or from a file. */

import {
  type Env,
  HAS_KEY,
  hasKey,
  hiddenFlaw,
  isServiceVariable,
  shown,
  trimmed,
} from "@holdfast/node";
import { UsageError } from "../../program/cli-error.ts";
import { parseFlags, type Settings } from "../../program/flags.ts";
import { BACKUP_FLAGS } from "../backup-flags.ts";
import { NUMBER_FLAGS } from "../number-flags.ts";
import { SERVE_FLAGS } from "../serve-options.ts";
import { EtcdSettings, type Given } from "./etcd-settings.ts";
import { ETCD_SETTINGS, plainName } from "./setting-names.ts";
import { readYamlFile } from "./yaml-file.ts";

export type { Env };

export interface ReadSettings {
  readonly etcd: EtcdSettings;
  /** Flags of Holdfast for which etcd has none. */
  readonly own: Settings;
  /** Variables and keys of the file that are not settings of etcd, by the names of flags. */
  readonly unknown: readonly (readonly [string, Given])[];
}

/** No start with the flags of Holdfast lacks all of these. */
const OWN_WAY = ["id", "dir", "peers", "discover", "client", "config", "help", "h"];
const SHARED = ["machine", "trace", "client-names", "http2"].concat(
  NUMBER_FLAGS.filter(({ isBesideEtcd }) => isBesideEtcd).map(({ name }) => name),
  BACKUP_FLAGS.map(({ name }) => name),
);
const OWN_SWITCHES = BACKUP_FLAGS.flatMap(({ name, value }) => (value === undefined ? name : []));
const FLAG = /^--?([^-=][^=]*)(?:=(.*))?$/s;
const NOT_ASKED = /^--?version=(0|f|false)$/i;

export function isEtcdStart(argv: readonly string[], env: Env): boolean {
  const names = argv.flatMap((word) => FLAG.exec(word)?.[1] ?? []);
  if (names.some((name) => OWN_WAY.includes(name))) return false;
  const variables = deliberateIn(env).map(([name]) => name);
  return [...names, ...variables].some((name) => ETCD_SETTINGS.has(plainName(name)));
}

/** The names of the `ETCD_*` variables that a person has given a value. */
export function etcdVariablesIn(env: Env): readonly string[] {
  return deliberateIn(env).map(([, { source }]) => source);
}

/** `note` gets a line for what has no effect. Rejects with `CliError`. */
export async function readSettings(
  argv: readonly string[],
  env: Env,
  note: (line: string) => void,
): Promise<ReadSettings> {
  const { flags, own } = flagsIn(argv);
  const variables = variablesIn(env).filter(([name]) => ETCD_SETTINGS.has(name));
  const known = variables.filter(hasValue);
  for (const [, { source, text }] of known) {
    const flaw = hiddenFlaw(text);
    if (flaw !== undefined) throw new UsageError(`${source} ${flaw}`);
  }
  const file = new EtcdSettings(new Map([...known, ...flags])).path("config-file");
  // Never their values: scripts keep passwords in such variables.
  const report = (why: string, list: readonly (readonly [string, Given])[]): void => {
    if (list.length > 0) note(`ignores ${why}: ${list.map(([, { source }]) => source).join(", ")}`);
  };
  const all = file === undefined ? [...known, ...flags] : await readYamlFile(file);
  const [, key] = all.find(([name, { text }]) => ETCD_SETTINGS.has(name) && hasKey(text)) ?? [];
  if (key !== undefined) throw new UsageError(`${key.source} ${HAS_KEY}`);
  if (file === undefined) {
    report(
      "variables for which there is a flag",
      known.filter(([name]) => flags.has(name)),
    );
  } else {
    const others = [...known, ...flags].filter(([name]) => name !== "config-file");
    report("flags and variables beside the config file", others);
  }
  report(
    "empty settings",
    [...variables, ...flags].filter((one) => !hasValue(one)),
  );
  const unknown = [...deliberateIn(env), ...all].filter(([name]) => !ETCD_SETTINGS.has(name));
  report("what is not a setting of etcd", unknown);
  const etcd = new EtcdSettings(new Map(all.filter(([name]) => ETCD_SETTINGS.has(name))));
  sortOut(etcd, note);
  return { etcd, own, unknown };
}

/** Throws for a setting that is refused, and notes those that are ignored. */
function sortOut(settings: EtcdSettings, note: (line: string) => void): void {
  const ignored = settings.names.filter((name) => isIgnored(settings, name));
  if (ignored.length === 0) return;
  const v2 = settings.isOn("enable-v2") ? "; the v2 API is not served" : "";
  const cors = ignored.includes("cors") ? "; web pages of other origins are refused" : "";
  note(`ignores settings that only etcd has: ${ignored.join(", ")}${v2}${cors}`);
}

/** Throws if it is refused. */
function isIgnored(settings: EtcdSettings, name: string): boolean {
  const { kind, isSwitch, remedy, off, isHarmless } = ETCD_SETTINGS.get(name) ?? {};
  const isOff = isSwitch ? !settings.isOn(name) : off?.test(settings.text(name) ?? "");
  if (kind !== "refused") return kind === "ignored";
  if (isOff) return false;
  if (isHarmless?.(settings)) return true;
  throw settings.error(name, `is not supported: ${remedy}`);
}

/** As in Go: one dash or two, a switch takes a value only after `=`, and the last wins. */
function flagsIn(argv: readonly string[]): {
  readonly flags: ReadonlyMap<string, Given>;
  readonly own: Settings;
} {
  const flags = new Map<string, Given>();
  const own: string[] = [];
  const words = argv.filter((word) => !NOT_ASKED.test(word));
  // It ends the flags, and etcd takes no other arguments.
  if (words.at(-1) === "--") words.pop();
  for (let word = words.shift(); word !== undefined; word = words.shift()) {
    const [, written, inline] = FLAG.exec(word) ?? [];
    if (written === undefined) throw unexpected(word);
    const name = plainName(written);
    const treatment = ETCD_SETTINGS.get(name);
    if (treatment === undefined && !SHARED.includes(name)) throw unknownFlag(written);
    const isSwitch = treatment?.isSwitch ?? OWN_SWITCHES.includes(name);
    const text = inline ?? (isSwitch ? "true" : valueAfter(written, words));
    if (treatment === undefined) own.push(ownFlag(name, text));
    else flags.set(name, { text, source: `--${written}` });
  }
  return { flags, own: parseFlags("holdfast serve", SERVE_FLAGS, own) };
}

/** The switches of Holdfast take no value. */
function ownFlag(name: string, text: string): string {
  return OWN_SWITCHES.includes(name) && text === "true" ? `--${name}` : `--${name}=${text}`;
}

function valueAfter(flag: string, words: string[]): string {
  const value = words.shift();
  // Go would take the next flag for the value, as in `--name $UNSET --data-dir=x`.
  if (value !== undefined && !value.startsWith("--")) return value;
  throw new UsageError(`Flag --${flag} needs a value`);
}

function unexpected(word: string): UsageError {
  const hint = /^(true|false)$/.test(word) ? `: write --flag=${word}` : "";
  return new UsageError(`Unexpected argument ${shown(word)}${hint}`);
}

function unknownFlag(name: string): UsageError {
  const isOwn = SERVE_FLAGS.some((flag) => flag.name === name);
  const problem = isOwn
    ? `Flag --${name} can't be combined with the settings of etcd`
    : `Unknown flag ${shown(`--${name}`)}`;
  return new UsageError(`${problem}; see docs/reference/etcd.md`);
}

/** The variables that have a value, without those of a service or link named etcd. */
function deliberateIn(env: Env): readonly (readonly [string, Given])[] {
  return variablesIn(env).filter((one) => hasValue(one) && !isServiceVariable(one[1].source, env));
}

function hasValue([, { text }]: readonly [string, Given]): boolean {
  return trimmed(text) !== "";
}

/** The `ETCD_*` variables, by the names of their flags. */
function variablesIn(env: Env): readonly (readonly [string, Given])[] {
  return Object.entries(env).flatMap(([written, text]) => {
    const source = trimmed(written);
    const rest = /^(?:export\s+)?ETCD_(.*)$/is.exec(source)?.[1];
    if (rest === undefined || text === undefined) return [];
    // etcd doesn't read `etcd_name` or `export ETCD_NAME`. In capitals, they match no flag.
    const name = source.startsWith("ETCD_")
      ? rest.toLowerCase().replaceAll("_", "-")
      : rest.toUpperCase();
    return [[plainName(name), { text, source: shown(source) }] as const];
  });
}
