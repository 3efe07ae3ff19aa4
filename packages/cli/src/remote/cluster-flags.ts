/** Where the cluster is: the same flags and variable for every command that talks to one. */

import type { TlsOptions } from "@holdfast/node";
import {
  addressesFromEnv,
  discoverFromEnv,
  discoverIn,
  lookUpReplicas,
  parseAddress,
  tlsFor,
} from "@holdfast/node";
import { addressesIn, refusing } from "../program/addresses.ts";
import { CliError, lineOf, UsageError } from "../program/cli-error.ts";
import type { Flag, Settings } from "../program/flags.ts";
import { printError } from "../program/output.ts";
import { type DirectoryMember, memberIn } from "./directory-member.ts";
import { type Endpoint, type PortKind, statusAt } from "./endpoint-status.ts";
import { etcdPeers } from "./etcd-variables.ts";
import { guessCluster } from "./guess.ts";
import { namingTlsFlags, parseTls, TLS_FLAGS } from "./tls-flags.ts";

const LIST = "HOST:PORT,...";
const ADDRESS_FLAGS: readonly Flag[] = [
  {
    name: "members",
    value: LIST,
    help: "Peer or HTTP addresses (default: HOLDFAST_MEMBERS, `holdfast cluster`, or ETCD_*)",
  },
  { name: "endpoints", value: LIST, help: "Same as --members" },
  { name: "peer", value: LIST, help: "Same as --members" },
];

export const DISCOVER_FLAG: Flag = {
  name: "discover",
  value: "NAME:PORT",
  help: "DNS name with an address for each replica (default: HOLDFAST_DISCOVER)",
};

const DIR_FLAG: Flag = {
  name: "dir",
  value: "DIR",
  help: "Data directory of a member on this machine (last resort: HOLDFAST_DIR or ./data)",
};

export const CLUSTER_FLAGS: readonly Flag[] = [
  ...ADDRESS_FLAGS,
  DISCOVER_FLAG,
  DIR_FLAG,
  ...TLS_FLAGS,
];

/** What to do if no cluster was named, and that of `holdfast cluster` isn't running. */
export const UNNAMED_REMEDY =
  "start one with holdfast cluster, or name yours with --members or HOLDFAST_MEMBERS, or with --dir";

/** The first port of each kind in `holdfast cluster`. */
const LOCAL_PORTS = { http: 7001, peer: 7101 } as const;

/** The member that a command has found by its directory. */
const byDirectory = new WeakMap<Settings, DirectoryMember>();
/** A command may look for its cluster several times, but names its guess only once. */
const noticed = new WeakSet<Settings>();

/**
 * The member in `--dir`, or else the addresses in the flags, of the name for discovery, or in
 * `HOLDFAST_MEMBERS`, or `defaults`: those of `holdfast cluster` of the kind `local`. If nothing
 * listens there, etcd's variables count, and then the default directory. Throws `CliError`.
 */
export async function addressesOf(
  settings: Settings,
  local: PortKind,
  defaults: readonly string[] = [0, 1, 2].map((at) => `127.0.0.1:${LOCAL_PORTS[local] + at}`),
): Promise<readonly Endpoint[]> {
  const given = await namedEndpoints(settings);
  if (given.length > 0) return given;
  const name = discoverOf(settings);
  const members = name === undefined ? fromVariable(addressesFromEnv) : await replicasOf(name);
  if (members !== undefined) return members.map((address) => ({ address, kind: "peer" }));
  // A script whose variable has lost its value must not change some other cluster.
  if (local === "peer" && process.env["HOLDFAST_MEMBERS"] !== undefined) {
    throw new UsageError("HOLDFAST_MEMBERS is empty: fill it in, unset it, or use --members");
  }
  const guess = await guessCluster(defaults, async (address, isLocal) => {
    const kind = isLocal ? local : "peer";
    return (await statusAt({ address, kind }, parseTls(settings))).status?.clusterId;
  });
  if (guess?.notice !== undefined && !noticed.has(settings)) printError(guess.notice);
  noticed.add(settings);
  const place = guess?.place;
  if (place?.kind === "etcd") return place.addresses.map((address) => ({ address, kind: "peer" }));
  if (place?.kind === "directory") return await endpointsIn(place.dir, settings);
  return defaults.map((address) => ({ address, kind: local }));
}

/** The member in `--dir`, or else the addresses in the flags. Throws `CliError`. */
export async function namedEndpoints(settings: Settings): Promise<readonly Endpoint[]> {
  const dir = settings.get(DIR_FLAG.name);
  return dir === undefined ? givenAddresses(settings) : await endpointsIn(dir, settings);
}

/** Undefined unless {@link addressesOf} has found the member by its directory. */
export function directoryMemberOf(settings: Settings): DirectoryMember | undefined {
  return byDirectory.get(settings);
}

/** The addresses in the flags. Throws `UsageError`. */
export function givenAddresses(settings: Settings): readonly Endpoint[] {
  return ADDRESS_FLAGS.flatMap(({ name }) => {
    const text = settings.get(name);
    const kind: PortKind = name === "endpoints" ? "http" : "peer";
    return text === undefined ? [] : addressesIn(name, text).map((address) => ({ address, kind }));
  });
}

/** The name in `--discover`, or else in `HOLDFAST_DISCOVER`. Throws `UsageError`. */
export function discoverOf(settings: Settings): string | undefined {
  const text = settings.get(DISCOVER_FLAG.name);
  if (text === undefined) return fromVariable(discoverFromEnv);
  return discoverIn(text, refusing(DISCOVER_FLAG.name));
}

/** Whether {@link addressesOf} takes the addresses from DNS. */
export function isDiscovered(settings: Settings): boolean {
  if (settings.has(DIR_FLAG.name)) return false;
  return givenAddresses(settings).length === 0 && discoverOf(settings) !== undefined;
}

/**
 * With a name for discovery, certificates are for that name, also at a given address. A directory
 * says which name its member has, so call this after {@link addressesOf}.
 */
export function clusterTls(settings: Settings): TlsOptions | undefined {
  const tls = parseTls(settings);
  const name = tls && (byDirectory.get(settings)?.namedAddress ?? discoverOf(settings));
  return tls && name ? tlsFor(name, tls) : tls;
}

/** The error if none of the addresses leads to a member. */
export function unreached(settings: Settings, reasons: string): string {
  if (namesCluster(settings)) return `No member answers: ${namingTlsFlags(reasons)}`;
  return `No cluster answers at 127.0.0.1:${LOCAL_PORTS.peer}: ${UNNAMED_REMEDY}`;
}

/** Whether a flag, a variable or a directory says where the cluster is. */
export function namesCluster(settings: Settings): boolean {
  if (byDirectory.has(settings)) return true;
  if (givenAddresses(settings).length > 0 || isDiscovered(settings)) return true;
  return fromVariable(addressesFromEnv) !== undefined || etcdPeers().length > 0;
}

async function endpointsIn(dir: string, settings: Settings): Promise<readonly Endpoint[]> {
  const member = await memberIn(dir, parseTls(settings));
  byDirectory.set(settings, member);
  return [{ kind: "peer", address: member.address }];
}

async function replicasOf(name: string): Promise<readonly string[]> {
  const addresses = await lookUpReplicas(name).catch((cause: unknown) => {
    throw new CliError(`No member answers: ${lineOf(cause)}`, { cause });
  });
  if (addresses.length > 0) return addresses;
  const remedy = "start the replicas, or correct the name";
  throw new CliError(`DNS has no address for ${parseAddress(name).host}: ${remedy}`);
}

/** Makes a `UsageError` of what `read` throws. */
export function fromVariable<T>(read: () => T): T {
  try {
    return read();
  } catch (cause) {
    throw new UsageError(lineOf(cause), { cause });
  }
}
