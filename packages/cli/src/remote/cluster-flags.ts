/** Where the cluster is: the same flags and variable for every command that talks to one. */

import type { Access } from "@holdfast/node";
import {
  addressesFromEnv,
  certifiedFor,
  DEFAULT_DIR,
  dirFromEnv,
  discoverFromEnv,
  discoverIn,
  lookUpReplicas,
  parseAddress,
  shown,
  variableIn,
} from "@holdfast/node";
import { addressesIn, refusing } from "../program/addresses.ts";
import { asUsage, CliError, lineOf, UsageError } from "../program/cli-error.ts";
import type { Flag, Settings } from "../program/flags.ts";
import { type DirectoryMember, memberIn } from "./directory-member.ts";
import type { Endpoint, PortKind } from "./endpoint-status.ts";
import { etcdPeers } from "./etcd-variables.ts";
import { namingTlsFlags, parseAccess, TLS_FLAGS } from "./tls-flags.ts";

const LIST = "HOST:PORT,...";
const ADDRESS_FLAGS: readonly Flag[] = [
  {
    name: "members",
    value: LIST,
    help: "Peer or HTTP addresses (default: HOLDFAST_MEMBERS)",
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
  help: "Data directory of a member or of `holdfast cluster` (default: HOLDFAST_DIR, ./data)",
};

export const CLUSTER_FLAGS: readonly Flag[] = [
  ...ADDRESS_FLAGS,
  DISCOVER_FLAG,
  DIR_FLAG,
  ...TLS_FLAGS,
];

const NO_CLUSTER =
  "No member runs in ./data, and no other cluster is named: start one with holdfast cluster, " +
  "or name yours with --members, --dir or HOLDFAST_MEMBERS";

/** The member that a command has found by its directory. */
const byDirectory = new WeakMap<Settings, DirectoryMember>();

/**
 * Takes the cluster from the first of these that is set: the flags, Holdfast's variables, etcd's
 * variables, and `./data`. If nothing answers there, no other place is tried. Throws `CliError`.
 */
export async function addressesOf(settings: Settings): Promise<readonly Endpoint[]> {
  const given = await namedEndpoints(settings);
  if (given.length > 0) return given;
  const name = discoverOf(settings);
  const members = name === undefined ? asUsage(addressesFromEnv) : await replicasOf(name);
  if (members !== undefined) return members.map(peerPort);
  // A script whose variable has lost its value must not change some other cluster.
  if (variableIn(process.env, "HOLDFAST_MEMBERS") !== undefined) {
    throw new UsageError("HOLDFAST_MEMBERS is empty: fill it in, unset it, or use --members");
  }
  const dir = asUsage(dirFromEnv);
  if (dir !== undefined) return await endpointsIn(dir, settings);
  const ofEtcd = etcdPeers();
  if (ofEtcd.length > 0) return ofEtcd.map(peerPort);
  return await endpointsIn(DEFAULT_DIR, settings, NO_CLUSTER);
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
  if (text === undefined) return asUsage(discoverFromEnv);
  return discoverIn(text, refusing(DISCOVER_FLAG.name));
}

/** Whether {@link addressesOf} takes the addresses from DNS. */
export function isDiscovered(settings: Settings): boolean {
  if (settings.has(DIR_FLAG.name)) return false;
  return givenAddresses(settings).length === 0 && discoverOf(settings) !== undefined;
}

/**
 * With a name for discovery, certificates are for that name, also at a given address. A directory
 * tells its member's name or secret, so call this after {@link addressesOf}.
 */
export function clusterAccess(settings: Settings): Access {
  const told = byDirectory.get(settings)?.access;
  if (told !== undefined) return told;
  const access = parseAccess(settings);
  const name = access.tls && discoverOf(settings);
  return name ? certifiedFor(name, access) : access;
}

/** The error if none of the addresses leads to a member. */
export function unreached(reasons: string): string {
  return `No member answers: ${namingTlsFlags(reasons)}`;
}

async function endpointsIn(
  dir: string,
  settings: Settings,
  ifUnused = `No member runs in ${shown(dir)}: start it, or correct the path`,
): Promise<readonly Endpoint[]> {
  const member = await memberIn(dir, parseAccess(settings));
  if (member === undefined) throw new CliError(ifUnused);
  byDirectory.set(settings, member);
  return member.addresses.map(peerPort);
}

function peerPort(address: string): Endpoint {
  return { address, kind: "peer" };
}

async function replicasOf(name: string): Promise<readonly string[]> {
  const addresses = await lookUpReplicas(name).catch((cause: unknown) => {
    throw new CliError(`No member answers: ${lineOf(cause)}`, { cause });
  });
  if (addresses.length > 0) return addresses;
  const remedy = "start the replicas, or correct the name";
  throw new CliError(`DNS has no address for ${parseAddress(name).host}: ${remedy}`);
}
