/**
 * Finds out which member a start with etcd's settings is. A directory that has run knows that
 * itself; a founder derives it from the list of names; one that joins asks the cluster.
 */

import { randomInt } from "node:crypto";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import {
  type Access,
  CallError,
  callAt,
  identityIn,
  isHidden,
  openDirectoryDisk,
  type RosterData,
  readRoster,
  rosterIn,
} from "@holdfast/node";
import { Backoff, type IdentityContent, openIdentity } from "@holdfast/replica";
import type { ServerOptions } from "@holdfast/server";
import { CliError, failWith, lineOf } from "../../program/cli-error.ts";
import { readAll } from "../../program/refusals.ts";
import { failedRestoreIn } from "../failed-restore.ts";
import { dataDirIn } from "./etcd-options.ts";
import type { EtcdSettings, Url } from "./etcd-settings.ts";
import {
  advertisedIn,
  initialCluster,
  listedMembers,
  mayBeSame,
  peerListener,
} from "./peer-settings.ts";

export type Place = Pick<ServerOptions, "id" | "peers"> & { readonly foundingMark?: number };

export interface Start {
  readonly settings: EtcdSettings;
  readonly dir: string;
  readonly listener: Url;
  readonly access: Access;
  readonly note: (line: string) => void;
}

const ASK_MS = 1000;
const RETRY_MS = 200;
const RETRY_MS_MAX = 2000;
/** The member that answers may not have heard of the addition yet. */
const UNLISTED_ANSWERS_MAX = 8;
const AS_ADDED = "start with an empty data-dir and the variables that etcdctl member add prints";

/** Checks the directory and the `initial-*` settings, without asking a peer. Throws `CliError`. */
export function checkPlaceSettings(settings: EtcdSettings): void {
  const dir = dataDirIn(settings);
  readAll(
    () => checkNotOfEtcd(dir),
    () => hasRun(dir) || checkFirstStart(settings),
  );
}

/** Call it after {@link checkPlaceSettings}. Waits while a cluster to join can't be reached. */
export async function findPlace(start: Start): Promise<Place> {
  const { settings, dir, listener } = start;
  const identity = identityIn(dir);
  if (identity?.founding !== undefined) return await placeAgain(start, identity);
  const initial = initialCluster(settings, listener);
  const { [initial.id]: address = "", ...others } = initial.peers;
  if (!isJoining(settings)) {
    // If it has lost its disk, its number may no longer be the one that the names give.
    const roster = await askAny(Object.values(others), start.access).catch(() => undefined);
    const id = roster?.members.find((one) => one.address === address)?.id ?? initial.id;
    checkNumber(dir, identity, id);
    return id === initial.id ? initial : { ...initial, id, peers: peersOf(roster, id, address) };
  }
  const { roster, id } = await awaitListing(start, address, Object.values(others));
  checkNumber(dir, identity, id);
  await bindTo(roster.clusterId, dir, id);
  return { id, peers: peersOf(roster, id, address) };
}

function checkNotOfEtcd(dir: string): void {
  if (!existsSync(join(dir, "member"))) return;
  throw new CliError(
    failedRestoreIn(dir) ??
      `${dir} has the data of etcd in member/, which Holdfast can't read: choose another ` +
        "data-dir, and copy the keys from the running etcd with holdfast import",
  );
}

/** A directory that can't be read is one more refusal, so that it doesn't hide the others. */
function hasRun(dir: string): boolean {
  try {
    return identityIn(dir)?.founding !== undefined;
  } catch (error) {
    return failWith(error);
  }
}

function checkFirstStart(settings: EtcdSettings): void {
  readAll(
    () =>
      initialCluster(
        settings,
        peerListener(settings, () => {}),
      ),
    () => checkList(settings),
  );
}

/** These checks don't need the peer URLs, so a wrong one doesn't hide their refusals. */
function checkList(settings: EtcdSettings): void {
  const [members, joins] = readAll(
    () => listedMembers(settings),
    () => isJoining(settings),
  );
  if (!joins || members.size > 1) return;
  throw settings.error(
    "initial-cluster",
    "must list the running members to join them, as etcdctl member add prints it",
  );
}

/** As in etcd, the cluster's record counts from now on, and the `initial-*` settings don't. */
async function placeAgain(start: Start, { number: id, founding }: IdentityContent): Promise<Place> {
  const { settings, dir, listener, note } = start;
  const ofCluster = (one: RosterData | undefined): RosterData | undefined =>
    one?.clusterId === founding?.clusterId ? one : undefined;
  const saved = ofCluster(readRoster(dir));
  const others = saved?.members.filter((one) => one.id !== id).map(({ address }) => address) ?? [];
  const rosters = await askAll([...others, ...listedToJoin(start)], start.access);
  // Its address may have been updated while it was down.
  const roster = rosters.find(ofCluster) ?? saved;
  const recorded = roster?.members.find((one) => one.id === id)?.address;
  const given = advertisedIn(settings, listener);
  const isUsable = recorded && !isHidden(recorded) && mayBeSame(recorded, listener.address);
  const address = isUsable ? recorded : given;
  for (const one of rosters) checkPlace(one, { dir, id, address, isOwn: one === ofCluster(one) });
  if (roster !== undefined && recorded === undefined && roster.highest >= id) {
    note(`was removed from its cluster. To return, run etcdctl member add, and ${AS_ADDED}`);
  } else if (others.length > 0 && foundsAlone(settings)) {
    note(
      "would found a second cluster if it lost its directory: list the other members in " +
        "initial-cluster, and set initial-cluster-state to existing",
    );
  }
  if (address !== given && settings.text("initial-advertise-peer-urls") !== undefined) {
    note(`stays at ${address} for its peers: to move it to ${given}, run etcdctl member update`);
  }
  const isAlone = others.length === 0 && founding?.founders[0]?.address === "";
  const listed = isAlone ? listAfterRestore(start, id, founding.origin !== undefined) : {};
  return { id, peers: { ...listed, ...peersOf(roster, id, address) } };
}

/** The members that a restored one adds by itself, if the list agrees with its number. */
function listAfterRestore(start: Start, id: number, mayAdd: boolean): Place["peers"] {
  const initial = validInitial(start);
  if (initial === undefined || Object.keys(initial.peers).length === 1) return {};
  if (mayAdd && initial.id === id) return initial.peers;
  start.note(
    "was restored as a cluster of one, whatever initial-cluster says: add the others with " +
      `etcdctl member add, or restore again with --id ${initial.id}, and they join by themselves`,
  );
  return {};
}

interface Claim {
  readonly dir: string;
  readonly id: number;
  readonly address: string;
  /** The roster is of the directory's cluster. */
  readonly isOwn: boolean;
}

/**
 * Throws if a cluster expects a new directory at this address. After a restore, the old directories
 * would otherwise form the old cluster again, beside the new one.
 */
function checkPlace({ members }: RosterData, { dir, id, address, isOwn }: Claim): void {
  const there = members.find((one) => one.address === address);
  if (there === undefined) return;
  if (isOwn && members.every((one) => one.id !== id)) {
    throw new CliError(
      `${dir} is of member ${id}, which was removed: to be member ${there.id}, ${AS_ADDED}`,
    );
  }
  if (!isOwn && there.tag === 0) {
    throw new CliError(
      `${dir} is of another cluster than the one that has added ${address}, as after a restore: ` +
        `to join that one, ${AS_ADDED}; otherwise stop it, or remove member ${there.id} there`,
    );
  }
}

function checkNumber(dir: string, identity: IdentityContent | undefined, id: number): void {
  if (identity === undefined || identity.number === id) return;
  throw new CliError(`${dir} is from an attempt to found a cluster, and has no data: empty it`);
}

function isJoining(settings: EtcdSettings): boolean {
  return settings.choice("initial-cluster-state", ["new", "existing"]) === "existing";
}

function foundsAlone(settings: EtcdSettings): boolean {
  const isNew = settings.text("initial-cluster-state") !== "existing";
  return isNew && settings.list("initial-cluster").length <= 1;
}

/** The others in `initial-cluster`. */
function listedToJoin(start: Start): readonly string[] {
  const { id = 0, peers = {}, isJoining = false } = validInitial(start) ?? {};
  return isJoining ? Object.values(peers).filter((one) => one !== peers[id]) : [];
}

/** A directory that has run starts even if the `initial-*` settings are invalid. */
function validInitial({
  settings,
  listener,
}: Start): (Place & { readonly isJoining: boolean }) | undefined {
  try {
    return { ...initialCluster(settings, listener), isJoining: isJoining(settings) };
  } catch (error) {
    if (error instanceof CliError) return undefined;
    throw error;
  }
}

async function awaitListing(
  { access, note }: Start,
  address: string,
  others: readonly string[],
): Promise<{ readonly roster: RosterData; readonly id: number }> {
  let reported = "";
  const backoff = new Backoff(performance, RETRY_MS, RETRY_MS_MAX);
  for (let unlisted = 0; ; await sleep(backoff.next())) {
    const roster = await askAny(others, access).catch((error: AggregateError) => {
      const fatal = error.errors.find((one) => !(one instanceof CallError));
      if (fatal !== undefined) throw fatal;
      const line = `waits for a member of the cluster to join: ${error.errors.map(lineOf).join("; ")}`;
      if (line !== reported) note(line);
      reported = line;
      return undefined;
    });
    if (roster === undefined) continue;
    backoff.reset();
    const id = roster.members.find((one) => one.address === address)?.id;
    if (id !== undefined) return { roster, id };
    if (++unlisted < UNLISTED_ANSWERS_MAX) continue;
    const all = roster.members.map((one) => one.address).join(", ");
    throw new CliError(
      `The cluster has no member at ${address}, only at ${all}: run etcdctl member add first; ` +
        "if one of those is this member, write its address that way in initial-cluster",
    );
  }
}

/** The rosters of those that answer. */
async function askAll(addresses: readonly string[], access: Access): Promise<RosterData[]> {
  const asked = Array.from(new Set(addresses), (one) => askAny([one], access).catch(() => []));
  return (await Promise.all(asked)).flat();
}

/** Rejects with `AggregateError`. */
function askAny(addresses: readonly string[], access: Access): Promise<RosterData> {
  return Promise.any(
    addresses.map(async (address) => {
      const roster = rosterIn(await callAt(address, { call: "roster" }, access, ASK_MS));
      if (roster !== undefined && roster.members.length > 0) return roster;
      throw new CallError("CALL_REFUSED", `${address}: it has no cluster yet`);
    }),
  );
}

/** A founding record without founders: the directory may only join, whatever a later start says. */
async function bindTo(clusterId: number, dir: string, number: number): Promise<void> {
  const disk = await openDirectoryDisk(dir);
  try {
    const random = (): number => randomInt(2 ** 32);
    const identity = await openIdentity(disk, { number, founding: undefined, random });
    if (identity.clusterId === 0) await identity.saveFounding({ clusterId, founders: [] });
  } finally {
    await disk.close();
  }
}

function peersOf(roster: RosterData | undefined, id: number, own: string): Record<number, string> {
  const byAddress = new Map(
    roster?.members.filter((one) => one.id !== id).map((one) => [one.address, one.id]),
  );
  byAddress.delete("");
  byAddress.set(own, id);
  return Object.fromEntries(Array.from(byAddress, ([address, number]) => [number, address]));
}
