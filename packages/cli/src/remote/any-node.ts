/** Asks a running node on its port for peers, as an operator. */

import { setMaxListeners } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { type Access, CallError, callAt } from "@holdfast/node";
import { CliError, failWith } from "../program/cli-error.ts";
import type { Settings } from "../program/flags.ts";
import { addressesOf, clusterAccess, isDiscovered, unreached } from "./cluster-flags.ts";
import { peerAddressOf } from "./endpoint-status.ts";

/** An address that is silent for this long is tried after the others. */
const PATIENCE_MS = 2000;

/**
 * Calls `ask` with one address after the other until a node can be reached. It also goes on after a
 * refusal for which `mayAskNext` is true, which suits reads. Throws `CliError`.
 */
export async function askAnyNode<T>(
  settings: Settings,
  ask: (address: string, access: Access) => Promise<T>,
  mayAskNext: (refusal: CallError) => boolean = () => false,
): Promise<T> {
  const all = (await addressesOf(settings)).map(({ address }) => address);
  const access = clusterAccess(settings);
  const addresses = new Set(isDiscovered(settings) ? await memberFirst(all, access) : all);
  const given = new Set(addresses);
  const failures: Error[] = [];
  for await (const one of silentLast(addresses, access)) {
    try {
      return await ask(one, access);
    } catch (error) {
      const failure = passedOver(error, mayAskNext);
      const mayBeHttp = given.has(one) && failure.reason === "other-protocol";
      const peer = mayBeHttp ? await peerAddressOf(one).catch((why: Error) => why) : undefined;
      if (typeof peer === "string") addresses.add(peer);
      else failures.push(peer ?? failure);
    }
  }
  // A member that has refused knows more about the cause than one that wasn't reached.
  const refusal = failures.find((one) => one instanceof CallError && one.code === "CALL_REFUSED");
  if (refusal !== undefined) failWith(refusal);
  const reasons = failures.map(({ message }) => message).join("; ");
  throw new CliError(unreached(reasons), { cause: failures.at(-1) });
}

/** DNS also has the replicas that have yet to join, and know nothing about the cluster. */
async function memberFirst(
  addresses: readonly string[],
  access: Access,
): Promise<readonly string[]> {
  const found = new AbortController();
  setMaxListeners(addresses.length, found.signal);
  const asked = addresses.map(async (address) => {
    const who = await callAt(address, { call: "who", signal: found.signal }, access, PATIENCE_MS);
    if (Object(who).state !== "member") throw new Error("It has no cluster");
    return [address, ...addresses];
  });
  return await Promise.any(asked)
    .catch(() => addresses)
    .finally(() => found.abort());
}

/**
 * A request waits long, and a change can't go to two nodes. So a harmless one finds out first
 * whether a dead name or machine would hold up the others. Also yields addresses added meanwhile.
 */
async function* silentLast(addresses: ReadonlySet<string>, access: Access): AsyncGenerator<string> {
  const silent = new Set<string>();
  for (const one of addresses) {
    if ((silent.size === 0 && one === [...addresses].at(-1)) || (await reactsSoon(one, access)))
      yield one;
    else silent.add(one);
  }
  yield* silent;
}

function reactsSoon(address: string, access: Access): Promise<boolean> {
  const call = callAt(address, { call: "status" }, access, 2 * PATIENCE_MS);
  const reacted = Promise.allSettled([call]).then(() => true);
  return Promise.race([reacted, sleep(PATIENCE_MS, false, { ref: false })]);
}

/** Throws `CliError` unless another node may do better. */
function passedOver(error: unknown, mayAskNext: (refusal: CallError) => boolean): CallError {
  if (error instanceof CallError && (error.code === "NOT_REACHED" || mayAskNext(error)))
    return error;
  return failWith(error);
}
