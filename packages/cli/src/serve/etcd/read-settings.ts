/** Collects etcd's settings: from flags in Go's syntax and `ETCD_*` variables, or from a file. */

import {
  type Env,
  HAS_KEY,
  hasKey,
  hiddenFlaw,
  isServiceVariable,
  shellSyntaxIn,
  shown,
  trimmed,
} from "@holdfast/node";
import { CliError, UsageError } from "../../program/cli-error.ts";
import type { Settings } from "../../program/flags.ts";
import { attempt, refusalOf } from "../../program/refusals.ts";
import { FLAG, flagsIn } from "./etcd-flags.ts";
import { dataDirIn } from "./etcd-options.ts";
import { EtcdSettings, type Given } from "./etcd-settings.ts";
import { ETCD_SETTINGS, plainName } from "./setting-names.ts";
import { readYamlFile } from "./yaml-file.ts";

export type { Env };

export interface ReadSettings {
  readonly etcd: EtcdSettings;
  /** Flags of Holdfast for which etcd has none. */
  readonly own: Settings;
  /** Variables and keys of the file that are not settings of etcd, by the names of flags. */
  readonly unknown: readonly Row[];
  /** The mistakes found so far. The caller must throw them, together with those that it finds. */
  readonly refused: readonly CliError[];
}

type Row = readonly [string, Given];

/** No start with the flags of Holdfast lacks all of these. */
const OWN_WAY = ["id", "dir", "peers", "discover", "client", "config", "help", "h"];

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

/**
 * `note` gets a line for what has no effect. Rejects with `CliError` only if the config file can't
 * be read, because then there are no settings to check.
 */
export async function readSettings(
  argv: readonly string[],
  env: Env,
  note: (line: string) => void,
): Promise<ReadSettings> {
  const { flags, own, refused: ofFlags } = flagsIn(argv);
  const variables = variablesIn(env).filter(([name]) => ETCD_SETTINGS.has(name));
  const known = variables.filter(hasValue).map((row) => refusedFor(hiddenFlaw(row[1].text), row));
  const refused = [...ofFlags, ...refusalsIn(known)];
  const file = await fileIn([...known, ...flags], refused);
  // Never their values: scripts keep passwords in such variables.
  const report = (why: string, list: readonly Row[]): void => {
    if (list.length > 0) note(`ignores ${why}: ${list.map(([, { source }]) => source).join(", ")}`);
  };
  const all = withRefusals(file ?? [...known, ...flags]);
  refused.push(...refusalsIn(all));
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
    [...variables, ...flags].filter((one) => !hasValue(one) && one[1].refusal === undefined),
  );
  const unknown = [...deliberateIn(env), ...all].filter(
    ([name, { refusal }]) => !ETCD_SETTINGS.has(name) && refusal === undefined,
  );
  report("what is not a setting of etcd", unknown);
  const etcd = new EtcdSettings(new Map(all.filter(([name]) => ETCD_SETTINGS.has(name))));
  sortOut(etcd, refused, note);
  return { etcd, own, unknown, refused };
}

/** The rows of the config file, if there is one. If it can't be read, `refused` is thrown too. */
async function fileIn(
  rows: readonly Row[],
  refused: readonly CliError[],
): Promise<readonly Row[] | undefined> {
  try {
    const file = new EtcdSettings(new Map(rows)).path("config-file");
    return file === undefined ? undefined : await readYamlFile(file);
  } catch (error) {
    throw error instanceof CliError ? refusalOf([...refused, error]) : error;
  }
}

/** Marks the values that no later check may use or show: private keys, and a shell's syntax. */
function withRefusals(rows: readonly Row[]): readonly Row[] {
  const hasDataDir = new EtcdSettings(new Map(rows)).names.includes("data-dir");
  return rows.map((row) => {
    const [name, { text, source, refusal }] = row;
    const treatment = ETCD_SETTINGS.get(name);
    if (treatment === undefined || refusal !== undefined) return row;
    if (hasKey(text)) return refusedFor(HAS_KEY, row);
    // The refusal of a switch names the values that it takes.
    if (treatment.kind !== "honored" || treatment.isSwitch || isOverridden(row, rows)) return row;
    const namesDir = name === "name" && !hasDataDir;
    const dir = namesDir ? dataDirIn(new EtcdSettings(new Map([row]))) : undefined;
    const [mistake] = shellSyntaxIn(source, trimmed(text), dir);
    if (mistake === undefined) return row;
    return [name, { text, source, refusal: new UsageError(`${source}: ${mistake.problem}`) }];
  });
}

function isOverridden(row: Row, rows: readonly Row[]): boolean {
  return rows.findLast(([name]) => name === row[0]) !== row;
}

/** `problem` continues a sentence that starts with the setting. Without one, the row stays. */
function refusedFor(problem: string | undefined, row: Row): Row {
  if (problem === undefined) return row;
  const [name, { text, source }] = row;
  return [name, { text, source, refusal: new UsageError(`${source} ${problem}`) }];
}

function refusalsIn(rows: readonly Row[]): readonly CliError[] {
  return rows.flatMap(([, { refusal }]) => refusal ?? []);
}

/** Adds the settings that are refused to `refused`, and notes those that are ignored. */
function sortOut(settings: EtcdSettings, refused: CliError[], note: (line: string) => void): void {
  const ignored = settings.names.filter((name) =>
    attempt(() => isIgnored(settings, name), refused),
  );
  if (ignored.length === 0) return;
  const hasV2 = ignored.includes("enable-v2") && settings.isOn("enable-v2");
  const v2 = hasV2 ? "; the v2 API is not served" : "";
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

/** The variables that have a value, without those of a service or link named etcd. */
function deliberateIn(env: Env): readonly Row[] {
  return variablesIn(env).filter((one) => hasValue(one) && !isServiceVariable(one[1].source, env));
}

function hasValue([, { text }]: Row): boolean {
  return trimmed(text) !== "";
}

/** The `ETCD_*` variables, by the names of their flags. */
function variablesIn(env: Env): readonly Row[] {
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
