/** Options from the environment, so that all members run the same image. */

import { type BackupOptions, isPriority, PRIORITY_RULE } from "@holdfast/member";
import { standardErrorLog } from "../basics/logger.ts";
import { pathIn, shown, trimmed } from "../basics/written.ts";
import { NodeConfigError } from "../errors.ts";
import type { TlsOptions } from "../tls/credentials.ts";
import { tlsFromEnv } from "./access.ts";
import { membersIn } from "./addresses.ts";
import { type BackupSetting, backupIn } from "./backup-settings.ts";
import { identityIn } from "./directory-identity.ts";
import { discoverIn, numberFor, replicaNumberIn } from "./discover.ts";
import { mistakesInNames, mistakesInValues, reportMistakes } from "./mistakes.ts";
import { type Env, variableIn } from "./variable-names.ts";

/** What {@link fromEnv} returns. */
export interface EnvOptions {
  readonly id: number;
  readonly dir: string;
  readonly members?: Readonly<Record<number, string>>;
  readonly discover?: string;
  readonly backup?: BackupOptions;
  readonly priority?: number;
  readonly tls?: TlsOptions;
}

/** The data directory if `HOLDFAST_DIR` is not set. */
export const DEFAULT_DIR = "data";

const NAMES = ["HOLDFAST_ID", "HOLDFAST_MEMBERS", "HOLDFAST_DIR"] as const;
const ALONE: EnvOptions = { id: 1, dir: DEFAULT_DIR };
const SET_ALL = `set all of ${NAMES.join(", ")}`;
/** Other `ETCD_` variables may be for a client of etcd in the same program. */
const OF_ETCD_SERVER = /^ETCD_(DATA_DIR|INITIAL_|LISTEN_|ADVERTISE_|QUOTA_|PEER_.*_FILE)/;

/**
 * Reads `HOLDFAST_MEMBERS`, such as `a:7101,b:7101,c:7101` or `1=a:7101,3=c:7101`; `HOLDFAST_ID`,
 * the number of this member or its host in that list; and `HOLDFAST_DIR`. Without the first two, it
 * is a cluster of one in `HOLDFAST_DIR`, or else in `./data`. Throws `NodeConfigError` if any other
 * is missing, or one is empty, because each process would otherwise be a cluster for itself.
 *
 * `HOLDFAST_DISCOVER`, such as `visits:7101`, takes the place of `HOLDFAST_MEMBERS`. Then
 * `HOLDFAST_ID` is the name of a numbered replica, such as `visits-0`, or a number. Without it,
 * `id` is the number in the directory, or a drawn one.
 *
 * `HOLDFAST_BACKUP_DIR`, `HOLDFAST_BACKUP_EVERY_MS`, `HOLDFAST_BACKUP_KEEP` and
 * `HOLDFAST_BACKUP_RESTORE` give the option `backup`, and `HOLDFAST_PRIORITY` gives `priority`.
 *
 * `HOLDFAST_TLS_CERTIFICATE`, `HOLDFAST_TLS_KEY`, `HOLDFAST_TLS_CA` and `HOLDFAST_TLS_CRL` give the
 * option `tls`. The result never has `HOLDFAST_SECRET`, so that you can log it. `open` and `share`
 * read that variable themselves.
 *
 * It warns on stderr of other `HOLDFAST_` variables. It throws for a comment or `$NAME` in a
 * value, and for a misspelling that would leave this member alone.
 *
 * @example
 * ```ts
 * const cluster = await open({ ...fromEnv(), machine: counter });
 * ```
 */
export function fromEnv(
  env: Readonly<Record<string, string | undefined>> = process.env,
): EnvOptions {
  checkVariables(env);
  const discover = discoverFromEnv(env);
  const place = discover === undefined ? placeIn(env) : replicaIn(env, discover);
  return { ...place, ...priorityFromEnv(env), ...tlsFromEnv(env) };
}

/** The name in `HOLDFAST_DISCOVER`; undefined if there is none. Throws `NodeConfigError`. */
export function discoverFromEnv(env: Env = process.env): string | undefined {
  const text = variableIn(env, "HOLDFAST_DISCOVER");
  const hasList = trimmed(variableIn(env, "HOLDFAST_MEMBERS") ?? "") !== "";
  const refuse = (problem: string): Error => new NodeConfigError("HOLDFAST_DISCOVER", problem);
  if (text === undefined || (hasList && trimmed(text) === "")) return undefined;
  if (trimmed(text) === "") throw refuse("is empty: fill it in or unset it");
  if (hasList) throw refuse("replaces HOLDFAST_MEMBERS: unset one of the two");
  return discoverIn(text, refuse);
}

/** The addresses in `HOLDFAST_MEMBERS`; undefined if there are none. Throws `NodeConfigError`. */
export function addressesFromEnv(): readonly string[] | undefined {
  const list = trimmed(variableIn(process.env, "HOLDFAST_MEMBERS") ?? "");
  return list === "" ? undefined : [...listIn(list).values()];
}

/** The path in `HOLDFAST_DIR`; undefined if that is not set. Throws `NodeConfigError`. */
export function dirFromEnv(env: Env = process.env): string | undefined {
  const text = variableIn(env, "HOLDFAST_DIR");
  if (text === undefined) return undefined;
  const dir = pathIn("HOLDFAST_DIR", text);
  if (dir === "") throw new NodeConfigError("HOLDFAST_DIR", "is empty: fill it in or unset it");
  return dir;
}

/** The option `priority`, if it is set. Throws `NodeConfigError`. */
export function priorityFromEnv(env: Env): Pick<EnvOptions, "priority"> {
  const text = trimmed(variableIn(env, "HOLDFAST_PRIORITY") ?? "");
  if (text === "") return {};
  if (/^\d+$/.test(text) && isPriority(Number(text))) return { priority: Number(text) };
  throw new NodeConfigError("HOLDFAST_PRIORITY", `must be ${PRIORITY_RULE}, got ${shown(text)}`);
}

function checkVariables(env: Env): void {
  const isAlone = ["HOLDFAST_DISCOVER", "HOLDFAST_MEMBERS"].every((name) => !variableIn(env, name));
  const ofEtcd = Object.keys(env)
    .filter((name) => OF_ETCD_SERVER.test(name) && env[name])
    .map((name) => ({
      source: shown(name),
      problem: "has no effect on fromEnv: it is for holdfast serve",
    }));
  const mistakes = [...mistakesInNames(env, isAlone), ...mistakesInValues(env), ...ofEtcd];
  reportMistakes(mistakes, (line) => standardErrorLog().warn({}, line));
}

function replicaIn(env: Env, discover: string): EnvOptions {
  const dir = dirFromEnv(env);
  if (dir === undefined) {
    const remedy = "with HOLDFAST_DISCOVER, it must name a directory on this replica's own disk";
    throw new NodeConfigError("HOLDFAST_DIR", `is not set: ${remedy}`);
  }
  const name = variableIn(env, "HOLDFAST_ID");
  const refuse = (problem: string): Error => new NodeConfigError("HOLDFAST_ID", problem);
  const id = replicaNumberIn(name, refuse) ?? numberFor(dir);
  return { id, dir, discover, ...backupFromEnv(env) };
}

function placeIn(env: Env): EnvOptions {
  const values = NAMES.map((name) => variableIn(env, name));
  const lacking = NAMES.filter((_name, at) => trimmed(values[at] ?? "") === "");
  const empty = lacking.find((name) => variableIn(env, name) !== undefined);
  const [id, list, dir] = values;
  if (id === undefined && list === undefined && empty === undefined) {
    const alone = dir === undefined ? ALONE : aloneIn(pathIn("HOLDFAST_DIR", dir));
    return { ...alone, ...backupFromEnv(env) };
  }
  const wrong = empty ?? lacking[0];
  if (wrong !== undefined) {
    const problem = empty === undefined ? "is not set" : "is empty";
    throw new NodeConfigError(
      wrong,
      `${problem}: ${SET_ALL}, or for a cluster of one at most HOLDFAST_DIR`,
    );
  }
  const members = listIn(list ?? "");
  return {
    id: idIn(members, trimmed(id ?? "")),
    dir: pathIn("HOLDFAST_DIR", dir ?? ""),
    members: Object.fromEntries(members),
    ...backupFromEnv(env),
  };
}

/**
 * A member whose other variables got lost must not start: it would announce an address at which
 * the other members can't reach it.
 */
function aloneIn(dir: string): EnvOptions {
  const { number = 1, founding } = identityIn(dir) ?? {};
  if (number === 1 && (founding?.founders.length ?? 1) === 1) return { id: 1, dir };
  const problem = `is not set, but ${shown(dir)} belongs to member ${number} of a larger cluster`;
  throw new NodeConfigError("HOLDFAST_MEMBERS", `${problem}: ${SET_ALL}`);
}

/** The option `backup`, if it is set. `flags` override variables. Throws `NodeConfigError`. */
export function backupFromEnv(
  env: Env,
  flags?: ReadonlyMap<string, string>,
): Pick<EnvOptions, "backup"> {
  const setting = (flag: string): BackupSetting => {
    const variable = `HOLDFAST_${flag.toUpperCase().replaceAll("-", "_")}`;
    const text = variableIn(env, variable);
    const isFlag = flags !== undefined && (flags.has(flag) || text === undefined);
    return isFlag ? [`--${flag}`, flags.get(flag)] : [variable, text];
  };
  const backup = backupIn({
    dir: setting("backup-dir"),
    everyMs: setting("backup-every-ms"),
    keep: setting("backup-keep"),
    restore: setting("backup-restore"),
  });
  return backup === undefined ? {} : { backup };
}

function listIn(text: string): ReadonlyMap<number, string> {
  return membersIn(text, (problem) => new NodeConfigError("HOLDFAST_MEMBERS", problem));
}

function idIn(members: ReadonlyMap<number, string>, text: string): number {
  if (/^\d+$/.test(text) && members.has(Number(text))) return Number(text);
  const hostOf = (address: string): string => address.slice(0, address.lastIndexOf(":"));
  const found = [...members].filter(([, address]) => {
    const host = hostOf(address);
    return host === text || host.startsWith(`${text}.`);
  });
  const [only, another] = found;
  if (only !== undefined && another === undefined) return only[0];
  const choices = Array.from(members, ([id, address]) => `${id} (${address})`).join(", ");
  throw new NodeConfigError("HOLDFAST_ID", `must be one of ${choices}, got ${shown(text)}`);
}
