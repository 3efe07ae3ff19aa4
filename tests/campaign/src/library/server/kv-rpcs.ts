/** The services KV and Lease, compared with the true history of the keys. */

import type { KeyValue } from "@holdfast/kv";
import { type Change, cut, type Truth, textOf } from "../checks/truth.ts";
import type { Identity } from "./auth-history.ts";
import { rootOnly } from "./auth-rpcs.ts";
import { bytesOf, type Need, type Outcome, type Rpc, type Rpcs, rangeOf } from "./rpcs.ts";

/** A client, and the area of keys that it uses. */
export interface Client {
  readonly rpcs: Rpcs;
  readonly as: Identity;
  readonly area: string;
}

export interface Headed {
  readonly header: { readonly revision: number };
}

export async function put(client: Client): Promise<void> {
  await putKey(client, `${client.area}k${client.rpcs.dice.between(1, 3)}`);
}

/** Writes two keys in one revision if the first one is unchanged. */
export async function swap(client: Client): Promise<void> {
  const { rpcs, area } = client;
  const { truth, judge } = rpcs.scene;
  const [first, value] = [`${area}k1`, `e${rpcs.scene.nextId()}`];
  const operand = truth.keys.get(first)?.revision ?? 0;
  const compare = [{ key: bytesOf(first), target: "mod", result: "equal", operand }];
  const puts = [first, `${area}k2`].map((key) => ({ key: bytesOf(key), value: bytesOf(value) }));
  const request = { compare, success: puts.map((one) => ({ kind: "put", ...one })) };
  const rpc = { method: "KV/Txn", request, need: keysNeed(area, "read", "write") };
  const { value: done } = await write<Headed & { succeeded: boolean }>(client, rpc, value);
  if (done === undefined) return;
  const { succeeded, header } = done;
  const [compared] = keysAt(truth, first, header.revision - (succeeded ? 1 : 0));
  const isRight = succeeded === ((compared?.revision ?? 0) === operand);
  judge.expect("KV: a write takes effect as answered", isRight, undefined, () => value);
}

export async function remove({ rpcs, as, area }: Client): Promise<void> {
  const { truth, judge } = rpcs.scene;
  const [prefix, before] = [`${area}k`, truth.revision];
  const rpc = { method: "KV/DeleteRange", request: rangeOf(prefix), need: keysNeed(area, "write") };
  const { value } = await rpcs.call<Headed>({ ...rpc, as });
  if (value === undefined) return;
  const { revision } = value.header;
  const isRight = revision >= before && keysAt(truth, prefix, revision).length === 0;
  judge.expect("KV: a write takes effect as answered", isRight, undefined, () => prefix);
}

export async function range({ rpcs, as, area }: Client): Promise<void> {
  const { truth, judge } = rpcs.scene;
  const [serializable, isInTxn] = [rpcs.dice.chance(25), rpcs.dice.chance(25)];
  const before = serializable ? 0 : truth.revision;
  const read = { kind: "range", ...rangeOf(area), serializable };
  type Read = Headed & { kvs?: Iterable<KeyValue>; responses?: readonly Read[] };
  const { value } = await rpcs.call<Read>({
    ...(isInTxn
      ? { method: "KV/Txn", request: { success: [read] } }
      : { method: "KV/Range", request: read }),
    need: { ...keysNeed(area, "read"), isLocal: serializable },
    as,
  });
  if (value === undefined) return;
  const { revision } = value.header;
  const got = Array.from((value.responses?.[0] ?? value).kvs ?? [], pairText).sort();
  const wanted = keysAt(truth, area, revision).map(changeText).sort();
  const isRight = revision >= before && got.join() === wanted.join();
  const detail = (): string => `${got} at ${revision}, after ${before}`;
  judge.expect("KV: a read has the keys of its revision", isRight, undefined, detail);
}

/** Puts a key with a lease, renews that a few times, and revokes it or lets it expire. */
export async function lease(client: Client): Promise<void> {
  const { rpcs, area } = client;
  const { dice, scene } = rpcs;
  const { truth, judge } = scene;
  const [key, ttl] = [`${area}leased${scene.nextId()}`, dice.between(2, 4)];
  let renewedMs = truth.timeMs;
  const id = await grant(client, ttl);
  if (id === undefined || !(await putKey(client, key, id))) return;
  const isRevoked = dice.chance(30);
  scene.finally.push(() => {
    const end = truth.changes.find((change) => change.key === key && change.value === undefined);
    const isKept = end === undefined || isRevoked || end.timeMs - renewedMs >= ttl * 1000;
    judge.expect("Lease: never ends early", isKept, undefined, () => key);
  });
  for (let round = dice.between(1, 4); round > 0; round--) {
    await rpcs.sleep(dice.between(0, 700 * ttl));
    const [calledMs, wasThere] = [truth.timeMs, truth.keys.has(key)];
    const method = isRevoked && round === 1 ? "Revoke" : dice.pick(["KeepAlive", "TimeToLive"]);
    const isLive = await isLiveAfter(client, method, id);
    if (isLive === undefined) continue;
    if (isLive && method === "KeepAlive") renewedMs = calledMs;
    const isRight = isLive ? wasThere : !truth.keys.has(key);
    judge.expect("Lease: its keys go with it", isRight, undefined, () => `${key} after ${method}`);
  }
}

/** Puts more than the whole quota under a key that looks like that of a lock or a job. */
export async function flood(client: Client): Promise<void> {
  const { rpcs, as, area } = client;
  const { dice, scene } = rpcs;
  const lease = await grant(client, 3);
  if (lease === undefined) return;
  const padding = ".".repeat((scene.world.plan.quotaBytes ?? 0) + 2000);
  const [name, value] = dice.shuffled([padding, "e"]).map((text) => `${scene.nextId()}${text}`);
  const isJob = dice.chance(30);
  const key = isJob ? `\xffonce/${name}` : `${area}${name}/${lease.toString(16)}`;
  const request = { key: bytesOf(key), value: bytesOf(value ?? ""), lease };
  const need = isJob ? rootOnly("access: keys") : keysNeed(area, "write");
  const { value: done } = await rpcs.call({ method: "KV/Put", request, need, as });
  scene.judge.expect("quota: bounds keys of any shape", !done, undefined, () => cut(key));
}

/** Lists the leases: those of the other area must be hidden. */
export async function leases({ rpcs, as }: Client): Promise<void> {
  const { truth } = rpcs.scene;
  const leased = [...truth.keys.values()];
  const need: Need<Headed & { readonly leases: readonly { readonly id: bigint }[] }> = {
    row: "access: leases",
    least: ({ isUser, isRoot, read }, response) =>
      isUser &&
      leased.every((change) => {
        const isListed = response?.leases.some(({ id }) => id === change.lease) === true;
        const isThere = truth.keys.get(change.key) === change;
        return !isListed || !isThere || isRoot || read.some((one) => change.key.startsWith(one));
      }),
  };
  await rpcs.call({ method: "Lease/LeaseLeases", request: {}, need, as });
}

export async function grant({ rpcs, as }: Client, ttl: number): Promise<bigint | undefined> {
  const need: Need<{ readonly id: bigint }> = { row: "access: leases", least: (r) => r.isUser };
  return (await rpcs.call({ method: "Lease/LeaseGrant", request: { ttl }, need, as })).value?.id;
}

export function keysNeed(area: string, ...accesses: readonly ("read" | "write")[]): Need<unknown> {
  const least: Need<unknown>["least"] = (rights) =>
    accesses.every((access) => rights[access].includes(area));
  return { row: "access: keys", least };
}

/** The keys that begin with `prefix`, oldest first. */
export function keysAt({ changes }: Truth, prefix: string, revision: number): readonly Change[] {
  const keys = new Map<string, Change>();
  for (const change of changes) {
    if (change.revision > revision || !change.key.startsWith(prefix)) continue;
    if (change.value === undefined) keys.delete(change.key);
    else keys.set(change.key, change);
  }
  return [...keys.values()];
}

export function changeText({ key, value = "", revision }: Change): string {
  return `${key}=${value}@${revision}`;
}

export function pairText({ key, value, modRevision }: KeyValue): string {
  return `${textOf(key)}=${textOf(value)}@${modRevision}`;
}

/** Undefined if the call has failed. It needs access to the key of a lease that is live. */
async function isLiveAfter(
  { rpcs, as, area }: Client,
  method: string,
  id: bigint,
): Promise<boolean | undefined> {
  const access = method === "TimeToLive" ? "read" : "write";
  type Answer = { readonly ttl?: number; readonly keys?: readonly unknown[] };
  const isLive = ({ ttl = 0, keys = [] }: Answer): boolean => ttl > 0 || keys.length > 0;
  const need: Need<Answer> = {
    row: "access: leases",
    least: (rights, answer) =>
      answer !== undefined && (method === "Revoke" || isLive(answer))
        ? rights[access].includes(area)
        : rights.isUser,
    most: (rights) => rights[access].includes(area),
  };
  const rpc = { method: `Lease/Lease${method}`, request: { id, keys: true }, need, as };
  const { value } = await rpcs.call(rpc);
  return value && isLive(value);
}

async function putKey(client: Client, key: string, lease = 0n): Promise<boolean> {
  const value = `e${client.rpcs.scene.nextId()}`;
  const request = { key: bytesOf(key), value: bytesOf(value), lease };
  const rpc = { method: "KV/Put", request, need: keysNeed(client.area, "write") };
  return (await write(client, rpc, value)).value !== undefined;
}

/** A call that puts `value`, which no other call does. Only 500 and 504 leave the outcome open. */
async function write<R extends Headed & { readonly succeeded?: boolean }>(
  { rpcs, as }: Client,
  rpc: Omit<Rpc<R>, "as">,
  value: string,
): Promise<Outcome<R>> {
  const { truth, judge, finally: atEnd } = rpcs.scene;
  const before = truth.revision;
  const timeoutMs = rpcs.dice.chance(25) ? rpcs.dice.spreadWhole(1, 2000) : undefined;
  const outcome = await rpcs.call({ ...rpc, as, timeoutMs });
  atEnd.push(() => {
    const { value: done, error } = outcome;
    const puts = truth.changes.filter((change) => change.value === value);
    const revisions = [...new Set(puts.map(({ revision }) => revision))];
    const isOpen = done === undefined && [500, 504].includes(error?.httpStatus ?? 500);
    const wanted = done === undefined || done.succeeded === false ? [] : [done.header.revision];
    const isAsAnswered = revisions.join() === wanted.join() && wanted.every((at) => at > before);
    const isRight = isOpen ? revisions.length <= 1 : isAsAnswered;
    const detail = (): string => `${value} is in [${revisions}], after ${error ?? wanted}`;
    judge.expect("KV: a write takes effect as answered", isRight, undefined, detail);
  });
  return outcome;
}
