/** Tasks with much data in etcd's API: reads that take turns or come in parts, and an import. */

import type { KeyValue, Message, WatchEvent } from "@holdfast/kv";
import { collect, type Paced } from "@holdfast/member";
import { Call } from "@holdfast/server";
import { PATIENT } from "../checks/checker.ts";
import { Endpoint } from "../server/endpoint.ts";
import type { Headed } from "../server/kv-rpcs.ts";
import { bytesOf, rangeOf } from "../server/rpcs.ts";
import { programOf } from "../world/scripted-cluster.ts";
import type { Host } from "../world/world.ts";
import { memberOf, type Service } from "./service.ts";

type Pair = Pick<KeyValue, "key" | "value">;
type Pairs = readonly Pair[];
interface Reply extends Headed {
  readonly kvs?: Paced<KeyValue>;
  readonly events?: Paced<WatchEvent>;
  readonly responses?: readonly Reply[];
}

const ALL = rangeOf("bulk/");
/** etcd's limit. */
const TXN_PUTS = 128;

/** Many callers read large values at once. A watch then gets all of them in one revision. */
export async function largeReads(service: Service): Promise<void> {
  const { cluster } = service;
  const { dice } = cluster;
  const pairs = pairsOf(6, () => dice.between(270_000, 330_000));
  const revision = await write(service, pairs, 1);
  for (const host of cluster.members) await memberOf(host).replica.snapshot();
  await service.work();
  const host = dice.pick(cluster.members);
  const read = async (): Promise<void> => {
    const [limit, isReversed] = [dice.between(1, pairs.length + 1), dice.chance(30)];
    const range = { kind: "range", ...ALL, limit, sortOrder: isReversed ? "descend" : "none" };
    const { kvs } = await (dice.chance(30)
      ? rpc(host, "KV/Txn", { success: [range] })
      : rpc(host, "KV/Range", range));
    expectPairs(service, kvs, (isReversed ? pairs.toReversed() : pairs).slice(0, limit));
  };
  await Promise.all(Array.from({ length: 24 }, read));
  await watchAsClient(service, revision - pairs.length + 1, pairs);
  await rpc(host, "KV/DeleteRange", ALL);
  const small = pairsOf(1, () => 1);
  await write(service, small, 1);
  const create = { ...ALL, startRevision: revision + 1, prevKv: true };
  expectPairs(service, (await rpc(host, "Watch/Watch", { create })).kvs, pairs);
}

/** Raises the revision as `holdfast import` does, writes thousands of keys, and deletes them. */
export async function importKeys(service: Service): Promise<void> {
  const { cluster } = service;
  const { dice } = cluster;
  const any = (): Host => dice.pick(cluster.members);
  const skipped = dice.spreadWhole(100, 1e9);
  const pairs = pairsOf(dice.between(2001, 2200), () => dice.between(0, 20));
  for (const revision of [skipped, skipped - 50]) await rpc(any(), "Import/Skip", { revision });
  const revision = await write(service, pairs, TXN_PUTS);
  const isRight = revision === skipped + Math.ceil(pairs.length / TXN_PUTS);
  cluster.expect("revisions: never go back", isRight, `${revision} after a skip to ${skipped}`);
  await service.work();
  await rpc(any(), "KV/DeleteRange", ALL);
  for (const host of cluster.members)
    expectPairs(service, (await rpc(host, "KV/Range", { ...ALL, revision })).kvs, pairs);
  const deleted = pairs.map(({ key }) => ({ key, value: new Uint8Array() }));
  await Promise.all([watchAsClient(service, revision + 1, deleted), service.disturb()]);
}

function pairsOf(length: number, drawBytes: () => number): readonly Pair[] {
  return Array.from({ length }, (_, nth) => ({
    key: bytesOf(`bulk/${10_000 + nth}`),
    value: Buffer.alloc(drawBytes(), `value ${nth}`),
  }));
}

/** Resolves with the revision of the last transaction. */
async function write({ cluster }: Service, pairs: Pairs, perTxn: number): Promise<number> {
  let revision = 0;
  for (let at = 0; at < pairs.length; at += perTxn) {
    const success = pairs.slice(at, at + perTxn).map((pair) => ({ kind: "put", ...pair }));
    ({ revision } = await rpc(cluster.dice.pick(cluster.members), "KV/Txn", { success }));
  }
  return revision;
}

async function watchAsClient(service: Service, revision: number, wanted: Pairs): Promise<void> {
  const got: Pair[] = [];
  const stop = new AbortController();
  const timer = service.cluster.world.scheduler.after(PATIENT.timeoutMs, () => stop.abort());
  const changes = service.client.kv.watch({ prefix: "bulk/" }, { revision, signal: stop.signal });
  for await (const change of changes) {
    const value = Buffer.from(change.item?.value ?? "");
    if (got.push({ key: bytesOf(change.key), value }) === wanted.length) break;
  }
  timer.cancel();
  expectPairs(service, got, wanted);
}

function expectPairs({ cluster }: Service, got: Pairs, wanted: Pairs): void {
  const wrong = wanted.findIndex(({ key, value }, nth) => {
    const pair = got[nth];
    return !pair || Buffer.compare(pair.key, key) !== 0 || Buffer.compare(pair.value, value) !== 0;
  });
  const detail = `${got.length} pairs for ${wanted.length}, and the first wrong one is at ${wrong}`;
  cluster.expect("a large answer is whole", wrong < 0 && got.length === wanted.length, detail);
}

/** A watch ends with its first response that has events, and gives their previous pairs. */
async function rpc(
  host: Host,
  name: string,
  request: object,
): Promise<{ revision: number; kvs: readonly Pair[] }> {
  const program = programOf(host);
  const on = new Endpoint(program);
  const method = on.method(name);
  const message = method.request as Message<object>;
  const peer = { address: "client:1", name: undefined };
  const call = new Call("protobuf", peer, { metadata: () => undefined }, program.clock);
  call.encoded = message.encode(request);
  const decoded = message.decode(call.encoded) ?? {};
  const answer = { revision: 0, kvs: [] as Pair[] };
  const take = async (response: unknown): Promise<void> => {
    const { header, responses, kvs = responses?.[0]?.kvs, events } = response as Reply;
    if (call.signal.aborted) return;
    answer.revision = header.revision;
    answer.kvs.push(...(await collect(kvs ?? [])));
    answer.kvs.push(...(await collect(events ?? [])).flatMap(({ prevKv }) => prevKv ?? []));
    if (answer.kvs.length > 0) call.signal.fire();
  };
  async function* requests(): AsyncGenerator<object> {
    yield decoded;
  }
  program.after(PATIENT.timeoutMs, () => call.signal.fire());
  if (method.kind === "unary") await take(await on.calls.answer(method, decoded, call));
  else await on.calls.stream(method, requests(), call, take);
  on.calls.close();
  return answer;
}
