/**
 * The settings of one server, from flags, config file and defaults. Also checks settings that
 * depend on each other.
 */

import {
  dirFromEnv,
  formatAddress,
  itemsIn,
  membersIn,
  NUMBER_LIMIT,
  numberFor,
  parseAddress,
  replicaNumberIn,
  shown,
  variableIn,
} from "@holdfast/node";
import type { InternalServerOptions, openServerInternally } from "@holdfast/server";
import { address, refusing } from "../program/addresses.ts";
import { asUsage, UsageError } from "../program/cli-error.ts";
import { type Flag, required, type Settings, wholeNumber } from "../program/flags.ts";
import { DISCOVER_FLAG, discoverOf } from "../remote/cluster-flags.ts";
import { parseAccess, parseTls, TLS_FLAGS } from "../remote/tls-flags.ts";
import { BACKUP_FLAGS, backupOption } from "./backup-flags.ts";
import { clientPortsIn, PORT_FLAGS } from "./client-ports.ts";
import { withConfigFile } from "./config-file.ts";
import { NUMBER_FLAGS, withNumbers } from "./number-flags.ts";
import { priorityVariable } from "./priority-variable.ts";

export const LOG_LEVELS = ["debug", "info", "warn", "error"] as const;

/** What `holdfast serve` starts, whether its settings are those of Holdfast or of etcd. */
export interface Launch<Options = InternalServerOptions> {
  readonly server: Options;
  readonly machineFile: string | undefined;
  readonly logLevel: (typeof LOG_LEVELS)[number];
}

/** With a list of peers, or with discovery. */
export type AnyLaunch = Launch<
  Parameters<typeof openServerInternally>[0] & { readonly id: number }
>;

export const CLIENT_NAMES_FLAG: Flag = {
  name: "client-names",
  value: "NAME,...",
  help: "Host names that clients may use; localhost and IP addresses always work",
};

export const SERVE_FLAGS: readonly Flag[] = [
  {
    name: "id",
    value: "NUMBER",
    help: "This member's id, as in --peers; with --discover, also a name like visits-0",
  },
  {
    name: "dir",
    value: "DIR",
    help: "Data directory; if it was lost, start with an empty one and all members listed",
  },
  { name: "peers", value: "1=HOST:PORT,...", help: "All members with their peer addresses" },
  DISCOVER_FLAG,
  { name: "listen", value: "HOST:PORT", help: "Listen for peers here (default: as in --peers)" },
  ...PORT_FLAGS,
  {
    name: "machine",
    value: "FILE",
    help: "JavaScript file that exports a state machine, for clients that use connect()",
  },
  ...NUMBER_FLAGS,
  ...BACKUP_FLAGS,
  { name: "http2", value: "own|node", help: "Implementation of HTTP/2 for gRPC (default own)" },
  CLIENT_NAMES_FLAG,
  ...TLS_FLAGS,
  {
    name: "trace",
    value: "FILE",
    help: "Write a trace of the member to this file, as lines of JSON",
  },
  { name: "config", value: "FILE", help: "JSON file with the same settings; flags override it" },
];

const ID_MAX = NUMBER_LIMIT - 1;

/** Throws `UsageError` with the name and value of the invalid setting. */
export function serveOptions(flags: Settings): AnyLaunch {
  const settings = withConfigFile(flags, SERVE_FLAGS);
  if (settings.has("peers") && settings.has("discover")) {
    throw new UsageError("--discover replaces --peers: leave out one of the two");
  }
  const name = settings.has("peers") ? undefined : discoverOf(settings);
  const place = name === undefined ? listedPlace(settings) : discoveredPlace(settings, name);
  const trace = settings.get("trace");
  const tls = parseTls(settings);
  const { listenMetrics, ...ports } = clientPortsIn(settings, parseAccess(settings));
  const server = {
    ...place,
    ...ports,
    clientNames: clientNames(settings),
    etcd: { ...http2In(settings), ...(listenMetrics && { listenMetrics }) },
    ...backupOption(settings),
    ...(trace === undefined ? {} : { trace }),
    ...(tls === undefined ? {} : { tls }),
  };
  const machineFile = settings.get("machine");
  const numbered = { ...withNumbers(server, settings), ...priorityVariable(settings) };
  return { server: numbered, machineFile, logLevel: "info" };
}

function listedPlace(
  settings: Settings,
): Pick<InternalServerOptions, "id" | "dir" | "listen" | "peers"> {
  const id = wholeNumber(settings, "id", { min: 1, max: ID_MAX });
  const peers = parsePeers(required(settings, "peers"));
  const own = peers.get(id);
  if (own === undefined) {
    throw new UsageError(`--peers must include this member: --id is ${id}`);
  }
  const dir = required(settings, "dir");
  const listen = formatAddress(address(settings, "listen", parseAddress(own)));
  return { id, dir, listen, peers: Object.fromEntries(peers) };
}

/** All replicas have the same command line, so the variables count where it lacks a flag. */
function discoveredPlace(
  settings: Settings,
  discover: string,
): { id: number; dir: string; discover: string; listen?: string } {
  const dir = settings.get("dir") ?? asUsage(dirFromEnv) ?? required(settings, "dir");
  const name = settings.get("id") ?? asUsage(() => variableIn(process.env, "HOLDFAST_ID"));
  const source = settings.has("id") ? "--id" : "HOLDFAST_ID";
  const refuse = (problem: string): Error => new UsageError(`${source} ${problem}`);
  const id = replicaNumberIn(name, refuse) ?? asUsage(() => numberFor(dir));
  const listen = settings.has("listen") && { listen: formatAddress(address(settings, "listen")) };
  return { id, dir, discover, ...listen };
}

function parsePeers(text: string): ReadonlyMap<number, string> {
  const peers = membersIn(text, refusing("peers"));
  return new Map(Array.from(peers, ([id, peer]) => [id, formatAddress(parseAddress(peer))]));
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
export function http2In(settings: Settings): { readonly http2?: "own" | "node" } {
  const http2 = settings.get("http2");
  if (http2 === undefined) return {};
  if (http2 === "own" || http2 === "node") return { http2 };
  throw new UsageError(`--http2 must be own or node, got ${shown(http2)}`);
}
