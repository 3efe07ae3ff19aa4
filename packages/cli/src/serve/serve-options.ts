/**
 * The settings of one server, from flags, config file and defaults. Also checks settings that
 * depend on each other.
 */

import { DEFAULTS } from "@holdfast/raft";
import {
  type Address,
  itemsIn,
  membersIn,
  NUMBER_LIMIT,
  parseAddress,
  shown,
} from "holdfast/internal";
import type { TlsOptions } from "holdfast/replica";
import { address, refusing } from "../program/addresses.ts";
import { UsageError } from "../program/cli-error.ts";
import { type Flag, missing, type Settings, wholeNumber } from "../program/flags.ts";
import { parseTls, TLS_FLAGS } from "../remote/tls-flags.ts";
import { withConfigFile } from "./config-file.ts";

export interface Timing {
  readonly electionTimeoutMs: number;
  readonly electionTimeoutMaxMs: number;
  readonly heartbeatMs: number;
  readonly replaceAfterMs: number;
}

export interface ServeOptions {
  readonly id: number;
  readonly dir: string;
  /** Address to listen on for peers. */
  readonly listen: Address;
  /** Address to listen on for clients. */
  readonly client: Address;
  /** Host names that clients may use, besides the host of `client`. */
  readonly clientNames: readonly string[];
  /** Peer addresses of all nodes by id, including this one, in order of id. */
  readonly peers: ReadonlyMap<number, Address>;
  /** File that exports the state machine. */
  readonly machine?: string;
  readonly timing: Timing;
  /** Applied entries between snapshots. With 0, only the size of the log counts. */
  readonly snapshotEntries: number;
  /** Written between two compactions of the store, in MB. */
  readonly historyMb?: number;
  readonly quotaMb?: number;
  readonly requestTimeoutMs: number;
  readonly http2?: "own" | "node";
  /** File for a trace of the node. */
  readonly trace?: string;
  readonly tls?: TlsOptions;
}

export const CLIENT_NAMES_FLAG: Flag = {
  name: "client-names",
  value: "NAME,...",
  help: "Host names that clients may use; localhost and IP addresses always work",
};

export const SERVE_FLAGS: readonly Flag[] = [
  { name: "id", value: "NUMBER", help: "This node's id, as in --peers" },
  {
    name: "dir",
    value: "DIR",
    help: "Data directory; if it was lost, start with an empty one and all members listed",
  },
  { name: "peers", value: "1=HOST:PORT,...", help: "All nodes with their peer addresses" },
  { name: "listen", value: "HOST:PORT", help: "Listen for peers here (default: as in --peers)" },
  { name: "client", value: "HOST:PORT", help: "Listen for clients here (gRPC and HTTP)" },
  {
    name: "machine",
    value: "FILE",
    help: "JavaScript file that exports a state machine, for clients that use connect()",
  },
  {
    name: "election-timeout-ms",
    value: "MS",
    help: `Minimum time without a leader before an election (default ${DEFAULTS.electionTimeoutMs})`,
  },
  {
    name: "election-timeout-max-ms",
    value: "MS",
    help: "Maximum of that time; each wait is random (default: twice the minimum)",
  },
  {
    name: "heartbeat-ms",
    value: "MS",
    help: "Interval between heartbeats of the leader (default: a tenth of the election timeout)",
  },
  {
    name: "replace-after-ms",
    value: "MS",
    help: "Silence after which an empty directory may take the place of a node (default 60000)",
  },
  {
    name: "snapshot-entries",
    value: "COUNT",
    help: "Entries between snapshots; with 0, only the size of the log counts (default 10000)",
  },
  {
    name: "history-mb",
    value: "COUNT",
    help: "Megabytes written before the older half of the store's history is dropped (default: up to 256)",
  },
  {
    name: "quota-mb",
    value: "COUNT",
    help: "Megabytes of keys and values beyond which the store doesn't grow (default: by the memory)",
  },
  {
    name: "request-timeout-ms",
    value: "MS",
    help: "Time limit for a client's request (default 5000)",
  },
  { name: "http2", value: "own|node", help: "Implementation of HTTP/2 for gRPC (default own)" },
  CLIENT_NAMES_FLAG,
  ...TLS_FLAGS,
  {
    name: "trace",
    value: "FILE",
    help: "Write a trace of the node to this file, as lines of JSON",
  },
  { name: "config", value: "FILE", help: "JSON file with the same settings; flags override it" },
];

const HOUR_MS = 3_600_000;
const ID_MAX = NUMBER_LIMIT - 1;

/** Throws `UsageError` with the name and value of the invalid setting. */
export function serveOptions(flags: Settings): ServeOptions {
  const settings = withConfigFile(flags, SERVE_FLAGS);
  const id = wholeNumber(settings, "id", { min: 1, max: ID_MAX });
  const peers = parsePeers(settings.get("peers"));
  const own = peers.get(id);
  if (own === undefined) {
    throw new UsageError(`--peers must include this node: --id is ${id}`);
  }
  const dir = settings.get("dir");
  if (dir === undefined) throw missing("dir");
  const trace = settings.get("trace");
  const machine = settings.get("machine");
  const tls = parseTls(settings);
  const [historyMb, quotaMb] = ["history-mb", "quota-mb"].map((name) =>
    settings.get(name) === undefined
      ? undefined
      : wholeNumber(settings, name, { min: 1, max: 1_000_000 }),
  );
  return {
    id,
    dir,
    listen: address(settings, "listen", own),
    client: address(settings, "client"),
    clientNames: clientNames(settings),
    peers,
    timing: parseTiming(settings),
    snapshotEntries: wholeNumber(settings, "snapshot-entries", {
      fallback: 10_000,
      min: 0,
      max: Number.MAX_SAFE_INTEGER,
    }),
    ...(historyMb === undefined ? {} : { historyMb }),
    ...(quotaMb === undefined ? {} : { quotaMb }),
    requestTimeoutMs: wholeNumber(settings, "request-timeout-ms", {
      fallback: 5000,
      min: 1,
      max: HOUR_MS,
    }),
    ...http2In(settings),
    ...(machine === undefined ? {} : { machine }),
    ...(trace === undefined ? {} : { trace }),
    ...(tls === undefined ? {} : { tls }),
  };
}

function parsePeers(text: string | undefined): ReadonlyMap<number, Address> {
  if (text === undefined) throw missing("peers");
  const peers = membersIn(text, refusing("peers"));
  return new Map(Array.from(peers, ([id, peer]) => [id, parseAddress(peer)]));
}

/** The names in `--client-names`. Throws `UsageError`. */
export function clientNames(settings: Settings): readonly string[] {
  const text = settings.get(CLIENT_NAMES_FLAG.name);
  const names = text === undefined ? [] : itemsIn(text);
  const wrong = names.find((name) => !/^[\w.-]+$/.test(name));
  if (wrong === undefined) return names;
  const rule = "must be names without ports, like a.example";
  throw new UsageError(`--client-names ${rule}, got ${shown(wrong)}`);
}

/** Throws `UsageError`. */
export function http2In(settings: Settings): Pick<ServeOptions, "http2"> {
  const http2 = settings.get("http2");
  if (http2 === undefined) return {};
  if (http2 === "own" || http2 === "node") return { http2 };
  throw new UsageError(`--http2 must be own or node, got ${shown(http2)}`);
}

function parseTiming(settings: Settings): Timing {
  const electionTimeoutMs = wholeNumber(settings, "election-timeout-ms", {
    fallback: DEFAULTS.electionTimeoutMs,
    min: 10,
    max: HOUR_MS,
  });
  const electionTimeoutMaxMs = wholeNumber(settings, "election-timeout-max-ms", {
    fallback: 2 * electionTimeoutMs,
    min: electionTimeoutMs + 1,
    max: 2 * HOUR_MS,
  });
  const heartbeatMs = wholeNumber(settings, "heartbeat-ms", {
    fallback: Math.max(1, Math.floor(electionTimeoutMs / 10)),
    min: 1,
    max: electionTimeoutMs - 1,
  });
  const replaceAfterMs = wholeNumber(settings, "replace-after-ms", {
    fallback: 60_000,
    min: 1,
    max: Number.MAX_SAFE_INTEGER,
  });
  return { electionTimeoutMs, electionTimeoutMaxMs, heartbeatMs, replaceAfterMs };
}
