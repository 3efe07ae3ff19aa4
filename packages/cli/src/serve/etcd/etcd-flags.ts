/** Reads a command line with etcd's flags, in Go's syntax. */

import { shown } from "@holdfast/node";
import { type CliError, UsageError } from "../../program/cli-error.ts";
import { parseFlags, type Settings } from "../../program/flags.ts";
import { attempt } from "../../program/refusals.ts";
import { BACKUP_FLAGS } from "../backup-flags.ts";
import { NUMBER_FLAGS } from "../number-flags.ts";
import { SERVE_FLAGS } from "../serve-options.ts";
import type { Given } from "./etcd-settings.ts";
import { ETCD_SETTINGS, plainName } from "./setting-names.ts";

export interface CommandLine {
  /** The flags of etcd, by their plain names. */
  readonly flags: ReadonlyMap<string, Given>;
  /** Flags of Holdfast for which etcd has none. */
  readonly own: Settings;
  /** An error for each word that couldn't be read. */
  readonly refused: readonly CliError[];
}

/** A flag's name without its dashes, and the value after `=` if there is one. */
export const FLAG: RegExp = /^--?([^-=][^=]*)(?:=(.*))?$/s;

const SHARED = ["machine", "trace", "client-names", "http2"].concat(
  NUMBER_FLAGS.filter(({ isBesideEtcd }) => isBesideEtcd).map(({ name }) => name),
  BACKUP_FLAGS.map(({ name }) => name),
);
const OWN_SWITCHES = BACKUP_FLAGS.flatMap(({ name, value }) => (value === undefined ? name : []));
const NOT_ASKED = /^--?version=(0|f|false)$/i;

/** As in Go: one dash or two, a switch takes a value only after `=`, and the last wins. */
export function flagsIn(argv: readonly string[]): CommandLine {
  const flags = new Map<string, Given>();
  const ownWords: string[] = [];
  let own: Settings = new Map();
  const refused: CliError[] = [];
  const words = argv.filter((word) => !NOT_ASKED.test(word));
  // It ends the flags, and etcd takes no other arguments.
  if (words.at(-1) === "--") words.pop();
  const take = (word: string): void => {
    const [name, given] = flagAt(word, words);
    if (ETCD_SETTINGS.has(name)) flags.set(name, given);
    if (given.refusal !== undefined) throw given.refusal;
    if (ETCD_SETTINGS.has(name)) return;
    const ownWord = ownFlag(name, given.text);
    own = parseFlags("holdfast serve", SERVE_FLAGS, [...ownWords, ownWord]);
    ownWords.push(ownWord);
  };
  for (let next = words.shift(); next !== undefined; next = words.shift()) {
    const [word, count] = [next, refused.length];
    attempt(() => take(word), refused);
    if (refused.length > count) skipToFlag(words);
  }
  return { flags, own, refused };
}

/** The name and value of the flag `word`. Takes the value from `words` if it is there. */
function flagAt(word: string, words: string[]): readonly [string, Given] {
  const [, written, inline] = FLAG.exec(word) ?? [];
  if (written === undefined) throw unexpected(word);
  const [name, source] = [plainName(written), `--${written}`];
  const treatment = ETCD_SETTINGS.get(name);
  if (treatment === undefined && !SHARED.includes(name)) throw unknownFlag(written);
  const isSwitch = treatment?.isSwitch ?? OWN_SWITCHES.includes(name);
  const text = inline ?? (isSwitch ? "true" : takeValue(words));
  if (text !== undefined) return [name, { text, source }];
  return [name, { text: "", source, refusal: new UsageError(`Flag ${source} needs a value`) }];
}

function takeValue(words: string[]): string | undefined {
  // Go would take the next flag for the value, as in `--name $UNSET --data-dir=x`.
  return words[0]?.startsWith("--") ? undefined : words.shift();
}

/** Drops the words after a refused one. They may be its value, and so a secret. */
function skipToFlag(words: string[]): void {
  const at = words.findIndex((word) => {
    const name = FLAG.exec(word)?.[1];
    return name !== undefined && (word.startsWith("--") || ETCD_SETTINGS.has(plainName(name)));
  });
  words.splice(0, at === -1 ? words.length : at);
}

/** The switches of Holdfast take no value. */
function ownFlag(name: string, text: string): string {
  return OWN_SWITCHES.includes(name) && text === "true" ? `--${name}` : `--${name}=${text}`;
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
