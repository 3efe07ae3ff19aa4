/**
 * Finds the cluster for a command that wasn't given one. The places that newer releases have
 * added are tried last, so that an old script reaches the same cluster.
 */

import { connect } from "node:net";
import { resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import {
  DEFAULT_DIR,
  findMember,
  parseAddress,
  pathIn,
  shown,
  userOf,
  variableIn,
} from "@holdfast/node";
import { oneLine } from "../program/output.ts";
import { etcdPeers } from "./etcd-variables.ts";

/** `local` stands for the addresses of `holdfast cluster`, and `etcd` for etcd's variables. */
type Place =
  | { readonly kind: "local" | "etcd"; readonly addresses: readonly string[] }
  | { readonly kind: "directory"; readonly dir: string; readonly isNamed: boolean };

export interface Guess {
  readonly place: Place;
  /** The line for standard error that names the cluster. */
  readonly notice: string | undefined;
}

/** Resolves with the ID of the cluster that answers at an address, if any. */
type Identify = (address: string, isLocal: boolean) => Promise<number | undefined>;

const ANSWER_MS = 1000;
/** etcd's variables may name a host that is long gone, which must not delay every command. */
const VARIABLE_GRACE_MS = 250;

/**
 * Undefined if there is no cluster in any of the places. A wrong guess can change the wrong
 * cluster, so the command names its choice. A script gets that notice only if there were two
 * clusters to choose from, because cron mails all output to its owner.
 */
export async function guessCluster(
  local: readonly string[],
  identify: Identify,
): Promise<Guess | undefined> {
  const found = await Promise.all([localCluster(local), etcdCluster(), usedDirectory()]);
  const [place, ...others] = found.filter((one) => one !== undefined);
  if (place === undefined) return undefined;
  const rival = await otherCluster(place, others, identify);
  const isByVariable = place.kind === "directory" ? place.isNamed : place.kind === "etcd";
  if (rival === undefined && (isByVariable || !process.stderr.isTTY))
    return { place, notice: undefined };
  const passedOver = rival === undefined ? "" : `, not ${described(rival)}`;
  const notice = `holdfast: using ${described(place)}${passedOver} (choose with --dir or --members)`;
  return { place, notice: oneLine(notice) };
}

async function localCluster(addresses: readonly string[]): Promise<Place | undefined> {
  const listens = await Promise.all(addresses.map(isListening));
  const listening = addresses.filter((_, at) => listens[at]);
  return listening.length === 0 ? undefined : { kind: "local", addresses: listening };
}

function etcdCluster(): Place | undefined {
  const addresses = etcdPeers();
  return addresses.length === 0 ? undefined : { kind: "etcd", addresses };
}

/** `HOLDFAST_DIR` or else `./data`, if a process has it. */
async function usedDirectory(): Promise<Place | undefined> {
  try {
    const named = pathIn(variableIn(process.env, "HOLDFAST_DIR") ?? "");
    const dir = named || DEFAULT_DIR;
    if ((await userOf(dir)) === undefined) return undefined;
    return { kind: "directory", dir, isNamed: named !== "" };
  } catch {
    // There is no such directory.
    return undefined;
  }
}

/**
 * Several places often lead to one cluster, as when a server in `./data` has the default ports. A
 * place that doesn't tell its cluster's ID, such as a stale variable, proves nothing.
 */
async function otherCluster(
  chosen: Place,
  others: readonly Place[],
  identify: Identify,
): Promise<Place | undefined> {
  if (others.length === 0) return undefined;
  const ofChosen = idOf(chosen, identify);
  const late = ofChosen.then(() => sleep(VARIABLE_GRACE_MS, undefined, { ref: false }));
  const ofOthers = others.map((one) =>
    one.kind === "etcd" ? Promise.race([idOf(one, identify), late]) : idOf(one, identify),
  );
  const [own, ...ids] = await Promise.all([ofChosen, ...ofOthers]);
  return others.find((_, at) => own !== undefined && (ids[at] ?? own) !== own);
}

async function idOf(place: Place, identify: Identify): Promise<number | undefined> {
  if (place.kind === "directory")
    return (await findMember(place.dir, ANSWER_MS).catch(() => undefined))?.clusterId;
  // A member that is down must not delay the command, so the first answer counts.
  const answers = place.addresses.map(
    async (address) => (await identify(address, place.kind === "local")) ?? Promise.reject(),
  );
  return await Promise.any(answers).catch(() => undefined);
}

function described(place: Place): string {
  if (place.kind === "directory") return `the member in ${shown(resolve(place.dir))}`;
  return `the cluster at ${place.addresses[0]}${place.kind === "etcd" ? " from ETCD_*" : ""}`;
}

function isListening(address: string): Promise<boolean> {
  return new Promise((done) => {
    const socket = connect({ ...parseAddress(address), timeout: ANSWER_MS });
    const end = (answer: boolean) => (): void => {
      socket.destroy();
      done(answer);
    };
    socket.once("connect", end(true)).once("error", end(false)).once("timeout", end(false));
  });
}
