/** `holdfast serve` takes its own settings or etcd's. This names those that a start doesn't use. */

import {
  type Env,
  itemsIn,
  type Mistake,
  mistakesInNames,
  mistakesInValues,
  nearestName,
  reportMistakes,
  shellSyntaxIn,
  shown,
  trimmed,
  VARIABLE_NAMES,
} from "@holdfast/node";
import { asUsage } from "../program/cli-error.ts";
import type { Settings } from "../program/flags.ts";
import { readAll, readEach } from "../program/refusals.ts";
import { dataDirIn } from "./etcd/etcd-options.ts";
import type { EtcdSettings } from "./etcd/etcd-settings.ts";
import { etcdVariablesIn, type ReadSettings } from "./etcd/read-settings.ts";
import { ETCD_SETTINGS } from "./etcd/setting-names.ts";

type Note = (line: string) => void;

/** The variables that say which member this is, and what etcd has for each. */
const PLACE: Readonly<Record<string, string>> = {
  HOLDFAST_DISCOVER: "initial-cluster",
  HOLDFAST_MEMBERS: "initial-cluster",
  HOLDFAST_DIR: "data-dir",
  HOLDFAST_ID: "name",
};

const NO_TLS = "has no effect beside etcd's settings: use https peer URLs and peer-cert-file";

/** For a start with Holdfast's flags or config file. Throws `UsageError`. */
export function checkOwnStart(settings: Settings, env: Env, note: Note): void {
  const foreign = etcdVariablesIn(env).join(", ");
  if (foreign !== "") note(`ignores etcd's variables beside Holdfast's settings: ${foreign}`);
  const given = givenIn(env);
  const hasName = settings.has("discover") || given.has("HOLDFAST_DISCOVER");
  const unread = hasName && !settings.has("peers") ? ["HOLDFAST_MEMBERS"] : Object.keys(PLACE);
  const problem = "has no effect here: a server with a list takes --peers, --id and --dir";
  const unused = unread
    .filter((name) => given.has(name) && given.get(name) !== settings.get(flagOf(name)))
    .map((source) => ({ source, problem }));
  const mistakes = [...mistakesInNames(env), ...unused, ...mistakesBeside(settings, env, unread)];
  asUsage(() => reportMistakes(mistakes, note));
}

/** For a start with etcd's settings. Throws `UsageError`, with all serious mistakes. */
export function checkEtcdStart({ etcd, own, unknown }: ReadSettings, env: Env, note: Note): void {
  const report = (mistakes: readonly Mistake[]): void => {
    readEach(mistakes, (one) => asUsage(() => reportMistakes([one], note)));
  };
  readAll(
    () => report(unusedBeside(etcd, env)),
    () => report(misspelledIn(unknown, isAlone(etcd))),
    () => report(mistakesInNames(env, isAlone(etcd))),
    () => report(mistakesBeside(own, env, Object.keys(PLACE))),
  );
}

function isAlone(etcd: EtcdSettings): boolean {
  return etcd.list("initial-cluster").length <= 1;
}

/** Holdfast's variables that have no effect beside etcd's settings. */
function unusedBeside(etcd: EtcdSettings, env: Env): readonly Mistake[] {
  const isPlain = !etcd.list("listen-peer-urls").some((url) => /^https:/i.test(url));
  const example = etcd.sourceOf(etcd.names[0] ?? "name");
  return [...givenIn(env)].flatMap(([source, text]) => {
    // Peers with TLS do use the revocation list.
    if (source.startsWith("HOLDFAST_TLS_") && (isPlain || !source.endsWith("_CRL")))
      return [{ source, problem: NO_TLS, isSerious: isPlain }];
    if (!(source in PLACE)) return [];
    const remedy = `use etcd's ${PLACE[source]} instead, or only Holdfast's settings`;
    // Beside a complete configuration of etcd, the variable may be there for the other commands.
    const isSerious =
      source === "HOLDFAST_DIR"
        ? etcd.path("data-dir") === undefined
        : isAlone(etcd) && (source === "HOLDFAST_DISCOVER" || itemsIn(text).length > 1);
    const where =
      source === "HOLDFAST_DIR" ? `; they put the data in ${shown(dataDirIn(etcd))}` : "";
    const problem = `has no effect beside etcd's settings, such as ${example}: ${remedy}${where}`;
    return [{ source, problem, isSerious }];
  });
}

function misspelledIn(unknown: ReadSettings["unknown"], hasNoPeers: boolean): readonly Mistake[] {
  return unknown.flatMap(([name, { source }]) => {
    const meant = nearestName(name, [...ETCD_SETTINGS.keys()]);
    if (meant === undefined) return [];
    const spelled = /ETCD_\w+"?$/i.test(source)
      ? `ETCD_${meant.toUpperCase().replaceAll("-", "_")}`
      : meant;
    const problem = `is not a setting of etcd: did you mean ${spelled}?`;
    return [{ source, problem, isSerious: hasNoPeers && meant === "initial-cluster" }];
  });
}

/** Checks the values of flags and variables, and names the variables that a flag overrides. */
function mistakesBeside(flags: Settings, env: Env, unread: readonly string[]): readonly Mistake[] {
  const given = givenIn(env);
  const ofVariables = VARIABLE_NAMES.filter((name) => !unread.includes(name)).flatMap((source) => {
    const flag = flagOf(source);
    if (!flags.has(flag)) return mistakesInValues(env, [source]);
    const isOverridden = given.has(source) && given.get(source) !== flags.get(flag);
    return isOverridden ? [{ source, problem: `has no effect, as --${flag} overrides it` }] : [];
  });
  return [
    ...ofVariables,
    ...[...flags].flatMap(([name, text]) => shellSyntaxIn(`--${name}`, text)),
  ];
}

/** Holdfast's variables that aren't empty. */
function givenIn(env: Env): ReadonlyMap<string, string> {
  const all = Object.entries(env).map(
    ([name, text = ""]) => [trimmed(name), trimmed(text)] as const,
  );
  return new Map(all.filter(([name, text]) => VARIABLE_NAMES.includes(name) && text !== ""));
}

function flagOf(variable: string): string {
  const name = variable.slice("HOLDFAST_".length).toLowerCase().replaceAll("_", "-");
  return name === "members" ? "peers" : name;
}
