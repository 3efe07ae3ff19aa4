/** The options of `openNode`. All are checked before anything is opened. */

import {
  ConfigError,
  makeConfig,
  type NodeId,
  type RaftConfig,
  type RaftEvent,
} from "@holdfast/raft";
import { membersOf } from "@holdfast/raft/internal";
import { isNumber, NUMBER_RULE } from "@holdfast/replica/internal";
import { NodeConfigError } from "../errors.ts";
import { parseAddress } from "../network/address.ts";
import type { NetworkReport } from "../network/report.ts";
import type { Logger } from "../observing/node-log.ts";
import type { TlsOptions } from "../tls-credentials.ts";

/** Timeouts in milliseconds. See `RaftConfig` for their meaning and defaults. */
export type TimingOptions = Partial<
  Pick<
    RaftConfig,
    | "electionTimeoutMs"
    | "electionTimeoutMaxMs"
    | "heartbeatMs"
    | "retransmitMs"
    | "coalesceMs"
    | "commitIndexDelayMs"
  >
> & {
  /**
   * When a node hasn't been heard for this long, one with the same id and an empty directory may
   * take its place. Default 60,000.
   */
  readonly replaceAfterMs?: number;
  /**
   * Pause between two background checks of the node's files, in ms. A check reads about 1 MiB per
   * second. Default 60,000; 0 turns them off.
   */
  readonly scrubEveryMs?: number;
};

/** Limits in bytes or messages. See `RaftConfig` for their meaning and defaults. */
export type LimitOptions = Partial<
  Pick<
    RaftConfig,
    "commandBytesMax" | "uncommittedBytesMax" | "messageBytesMax" | "windowMessages" | "windowBytes"
  >
> & {
  /** Maximum pending calls of `propose`. Default 10,000. */
  readonly proposalsMax?: number;
};

/** When to take snapshots, and how much of the log to keep. */
export interface SnapshotPolicyOptions {
  /**
   * Applied entries between automatic snapshots. Default 10,000; 0 turns them off. The nodes of a
   * cluster take turns, so the first interval may be shorter. A state of more than 1 MiB skips its
   * turns until the entries since its last snapshot have as many bytes.
   */
  readonly everyEntries?: number;
  /**
   * Bytes of applied entries between automatic snapshots, if that is sooner. Default 64 MiB; 0
   * turns them off.
   */
  readonly everyBytes?: number;
  /**
   * Snapshots kept on disk, together with the log after the oldest of them. If the newest is
   * damaged, the node starts from the one before. Default 2. With 1 the log is shortest, but a node
   * with a damaged snapshot has to be replaced.
   */
  readonly kept?: number;
  /**
   * Entries before the newest snapshot that stay in the log, so that a follower that was briefly
   * away can catch up without a snapshot. Default 5,000.
   */
  readonly trailingEntries?: number;
  /** Maximum bytes of these entries. Default 64 MiB. */
  readonly trailingBytes?: number;
  /**
   * Maximum rate at which a snapshot is sent to another node, in bytes per second. Set it if the
   * network or the disks are too busy meanwhile, but well above the rate at which the log grows.
   * Default 0: no limit.
   */
  readonly bytesPerSecond?: number;
}

export interface NodeOptions<M> {
  /**
   * Number of this node, from 1 to 4095. It belongs to the directory. If that is lost, start the
   * node with an empty one and all of `peers`: it takes the place of the old one.
   */
  readonly id: NodeId;
  /**
   * Directory for the node's data. Created if it doesn't exist. Only one process can use it at a
   * time.
   */
  readonly dir: string;
  /** `host:port` to listen on for connections from other nodes. */
  readonly listen: string;
  /**
   * Address of each node in the cluster by id, including this one. Later the cluster knows its
   * members, and this only helps to find them.
   */
  readonly peers: Readonly<Record<NodeId, string>>;
  /** The state machine. Its commands and snapshots are bytes. */
  readonly machine: M;
  /** See `ReplicaOptions.release`. `open` sets it. */
  readonly release?: Uint8Array;
  /** @internal See `ReplicaOptions.foundingMark`. */
  readonly foundingMark?: number | undefined;
  /**
   * Encrypts the connections between the nodes, and accepts only nodes with a certificate. Set it
   * on all nodes or on none. Default: connections are not encrypted, and accepted from anyone.
   */
  readonly tls?: TlsOptions;
  readonly timing?: TimingOptions;
  readonly limits?: LimitOptions;
  readonly snapshot?: SnapshotPolicyOptions;
  /**
   * A pino logger or any object with the same methods. Elections and snapshots are logged at level
   * `info`. By default, warnings and errors go to standard error.
   */
  readonly log?: Logger;
  /** Called for each protocol event. Must not throw. */
  readonly observe?: (event: RaftEvent) => void;
  /** Called for each network event. Must not throw. */
  readonly report?: (report: NetworkReport) => void;
  /**
   * Called once if the node stops because of an error. Check `error.code`, and `close` the node.
   */
  readonly onFailure?: (error: Error) => void;
  /**
   * File to append a trace of the node to. Best outside `dir`. Format:
   * docs/reference/trace-format.md.
   */
  readonly trace?: string;
  /** Closes the node when aborted. */
  readonly signal?: AbortSignal;
}

/** All option names, so that misspelled ones are rejected instead of ignored. */
const NAMES = {
  options: {
    id: true,
    dir: true,
    listen: true,
    peers: true,
    machine: true,
    release: true,
    foundingMark: true,
    tls: true,
    timing: true,
    limits: true,
    snapshot: true,
    log: true,
    observe: true,
    report: true,
    onFailure: true,
    trace: true,
    signal: true,
  } satisfies Record<keyof NodeOptions<unknown>, true>,
  tls: {
    certificateFile: true,
    keyFile: true,
    caFile: true,
  } satisfies Record<keyof TlsOptions, true>,
  timing: {
    electionTimeoutMs: true,
    electionTimeoutMaxMs: true,
    heartbeatMs: true,
    retransmitMs: true,
    coalesceMs: true,
    commitIndexDelayMs: true,
    replaceAfterMs: true,
    scrubEveryMs: true,
  } satisfies Record<keyof TimingOptions, true>,
  limits: {
    commandBytesMax: true,
    uncommittedBytesMax: true,
    messageBytesMax: true,
    windowMessages: true,
    windowBytes: true,
    proposalsMax: true,
  } satisfies Record<keyof LimitOptions, true>,
  snapshot: {
    everyEntries: true,
    everyBytes: true,
    trailingEntries: true,
    trailingBytes: true,
    kept: true,
    bytesPerSecond: true,
  } satisfies Record<keyof SnapshotPolicyOptions, true>,
};

export const NODE_OPTIONS: object = NAMES.options;
export const SNAPSHOT_OPTIONS: object = NAMES.snapshot;

/** The properties of a machine that are checked. */
type AnyMachine = Readonly<Partial<Record<"apply" | "snapshot" | "restore", unknown>>>;

/** Checks all options and converts them to the core's configuration. Throws `NodeConfigError`. */
export function checkOptions(options: NodeOptions<AnyMachine>): RaftConfig {
  const { id, dir, listen, trace } = options;
  checkNames("", options, NAMES.options);
  for (const group of ["timing", "limits", "snapshot"] as const) {
    const given = options[group];
    if (given !== undefined) checkNames(`${group}.`, given, NAMES[group]);
  }
  checkFunctions(options, ["observe", "report", "onFailure"]);
  need(isNumber(id), "id", NUMBER_RULE, id);
  need(typeof dir === "string" && dir !== "", "dir", "must name a directory", dir);
  checkAddress("listen", listen);
  const isTraceOk = trace === undefined || (typeof trace === "string" && trace !== "");
  need(isTraceOk, "trace", "must name a file", trace);
  if (options.tls !== undefined) checkTls(options.tls);
  checkLog(options.log);
  checkMachine(options.machine);
  const amounts = [
    "everyEntries",
    "everyBytes",
    "trailingEntries",
    "trailingBytes",
    "bytesPerSecond",
  ] as const;
  checkCounts("snapshot", options.snapshot, amounts, 0);
  checkCounts("snapshot", options.snapshot, ["kept"], 1);
  checkCounts("limits", options.limits, ["proposalsMax"], 1);
  checkCounts("timing", options.timing, ["replaceAfterMs"], 1);
  checkCounts("timing", options.timing, ["scrubEveryMs"], 0);
  return coreConfig(options, checkPeers(options));
}

/** Throws `NodeConfigError` for an option that doesn't exist. */
export function checkNames(path: string, given: object, known: object): void {
  if (typeof given !== "object" || given === null) {
    const field = path === "" ? "options" : path.slice(0, -1);
    throw new NodeConfigError(field, `must be an object, got ${String(given)}`);
  }
  for (const name of Object.keys(given)) {
    if (name in known) continue;
    const names = Object.keys(known).join(", ");
    throw new NodeConfigError(`${path}${name}`, `unknown option; valid options are ${names}`);
  }
}

/** Throws `NodeConfigError` for an option with one of these names that isn't a function. */
export function checkFunctions<K extends string>(
  options: { readonly [Key in K]?: unknown },
  names: readonly K[],
): void {
  for (const name of names) {
    const given = options[name];
    need(given === undefined || typeof given === "function", name, "must be a function", given);
  }
}

function checkPeers({ id, peers }: NodeOptions<AnyMachine>): readonly NodeId[] {
  need(typeof peers === "object" && peers !== null, "peers", "must map ids to addresses", peers);
  const addresses = new Set<string>();
  const ids: NodeId[] = [];
  for (const [key, address] of Object.entries(peers)) {
    const peer = Number(key);
    need(isNumber(peer), "peers", `each id ${NUMBER_RULE}`, key);
    checkAddress(`peers.${key}`, address);
    need(!addresses.has(address), `peers.${key}`, "must not be another node's address", address);
    addresses.add(address);
    ids.push(peer);
  }
  need(ids.includes(id), "peers", "must include this node, id", id);
  return ids.sort((a, b) => a - b);
}

function checkAddress(field: string, address: string): void {
  need(typeof address === "string", field, "must be host:port", address);
  try {
    parseAddress(address);
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    const failure = new NodeConfigError(field, reason, { cause: error });
    throw failure;
  }
}

/** Throws `NodeConfigError`. */
export function checkTls(tls: TlsOptions): void {
  checkNames("tls.", tls, NAMES.tls);
  for (const name of ["certificateFile", "keyFile", "caFile"] as const) {
    const file: unknown = tls[name];
    need(typeof file === "string" && file !== "", `tls.${name}`, "must name a file", file);
  }
}

/** Throws `NodeConfigError`. */
export function checkLog(log: Partial<Logger> | undefined): void {
  if (log === undefined) return;
  const levels = ["debug", "info", "warn", "error"] as const;
  const isLogger = levels.every((level) => typeof log?.[level] === "function");
  need(isLogger, "log", "must have debug(), info(), warn() and error()", log);
}

function checkMachine(machine: AnyMachine): void {
  const isObject = typeof machine === "object" && machine !== null;
  for (const method of ["apply", "snapshot", "restore"] as const) {
    const isThere = isObject && typeof machine[method] === "function";
    need(isThere, "machine", `must have ${method}()`, machine);
  }
}

function checkCounts<K extends string>(
  group: string,
  values: { readonly [Key in K]?: number } | undefined,
  fields: readonly K[],
  least: number,
): void {
  for (const field of fields) {
    const value = values?.[field];
    if (value === undefined) continue;
    const rule = `must be a whole number, ${least} or more`;
    need(Number.isSafeInteger(value) && value >= least, `${group}.${field}`, rule, value);
  }
}

function coreConfig(options: NodeOptions<AnyMachine>, voters: readonly NodeId[]): RaftConfig {
  const { timing = {}, limits = {}, snapshot = {} } = options;
  const { proposalsMax: _, ...core } = limits;
  const { replaceAfterMs: __, scrubEveryMs: ___, ...times } = timing;
  const { trailingEntries, trailingBytes, bytesPerSecond } = snapshot;
  try {
    return makeConfig({
      id: options.id,
      members: membersOf(voters),
      ...times,
      ...core,
      ...(trailingEntries === undefined ? {} : { trailingEntries }),
      ...(trailingBytes === undefined ? {} : { trailingBytes }),
      ...(bytesPerSecond === undefined ? {} : { snapshotBytesPerSecond: bytesPerSecond }),
    });
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    const message = error.message.slice(error.field.length + 2);
    const field = pathOf(error.field, { timing, limits });
    const failure = new NodeConfigError(field, message, { cause: error });
    throw failure;
  }
}

/** Path of the core's option `field` in the user's options. */
function pathOf(field: string, groups: Readonly<Record<string, object>>): string {
  const group = Object.keys(groups).find((name) => field in (groups[name] ?? {}));
  return group === undefined ? field : `${group}.${field}`;
}

function need(condition: boolean, field: string, rule: string, value: unknown): void {
  if (condition) return;
  const shown = typeof value === "string" ? JSON.stringify(value) : String(value);
  throw new NodeConfigError(field, `${rule}, got ${shown}`);
}
