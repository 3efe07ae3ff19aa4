/** The loads of the benchmark `reads` that use etcd's API and the routes of the live page. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { finished } from "node:stream/promises";
import {
  COMPACT,
  type GrpcClient,
  LEASE_GRANT,
  LEASE_REVOKE,
  PUT,
  RANGE,
  TXN,
  WATCH,
} from "@holdfast/server";
import { atOnce, KEYS, keyAt, valueAt } from "./reads-data.ts";

export type Loads = Readonly<Record<string, () => Promise<unknown>>>;

const key = (nth: number): Buffer => Buffer.from(keyAt(nth));
const first = (count: number) => ({ kind: "range", key: key(0), rangeEnd: key(count) }) as const;
const inJson = (count: number) => ({
  key: key(0).toString("base64"),
  range_end: key(count).toString("base64"),
});

const ALL = first(KEYS);
/** Nearly the largest response that a member with this memory builds. */
const LARGE_KEYS = 120;
const MARK = { kind: "put", key: Buffer.from("mark") } as const;
const SORT = { ...ALL, sortTarget: "value", limit: 1 } as const;
const COMPARE = { ...ALL, target: "value", result: "greater", operand: Buffer.from("a") } as const;
/** How a server sheds calls: they wait too long for their turn, or their response is broken off. */
const SHED =
  /too many|timed out|no-answer|too slow|without a status|stream closed|premature close|aborted|hang up/i;

export function grpcLoads(grpc: GrpcClient): Loads {
  const txn = (request: object, timeout = "10M") =>
    grpc.call(TXN, { kind: "txn", ...request }, { "grpc-timeout": timeout });
  const large = first(LARGE_KEYS);
  return {
    gets: () => atOnce(1000, (nth) => grpc.call(RANGE, { kind: "range", key: key(nth) }), SHED),
    ranges: () => atOnce(300, () => grpc.call(RANGE, first(4)), SHED),
    async "sorts and filters"() {
      for (const sortTarget of ["key", "create", "mod", "version", "value"] as const) {
        const { kvs } = await grpc.call(RANGE, { ...SORT, sortTarget, sortOrder: "descend" });
        if (sortTarget === "value")
          assert.deepEqual(Buffer.from(kvs[0]?.value ?? []), valueAt(KEYS - 1));
      }
      for (const filter of [{ keysOnly: true }, { countOnly: true }, { maxModRevision: 20 }])
        assert.equal((await grpc.call(RANGE, { ...ALL, ...filter })).count, KEYS);
    },
    "a condition on all values": async () =>
      assert.ok((await txn({ compare: [COMPARE] })).succeeded),
    "large reads": () => atOnce(10, () => txn({ success: [large] }), SHED),
    "large writes": () => atOnce(6, () => txn({ success: [MARK, large] }), SHED),
    async refusals() {
      const refused = { status: 3, message: /fewer keys|use limit/ };
      await assert.rejects(grpc.call(RANGE, { ...ALL, sortOrder: "descend" }), refused);
      await assert.rejects(txn({ compare: [COMPARE], success: [MARK] }), refused);
      for (const one of [ALL, SORT, { ...ALL, kind: "delete-range", prevKv: true }])
        await assert.rejects(txn({ success: [MARK, one] }), refused);
    },
    timeouts: () =>
      atOnce(100, (nth) =>
        assert.rejects(txn(nth % 2 ? { success: [SORT] } : { compare: [COMPARE] }, "100m")),
      ),
    async "previous values and a lease"() {
      const { id } = await grpc.call(LEASE_GRANT, { kind: "lease-grant", id: 0n, ttl: 600 });
      const put = { kind: "put", lease: id, prevKv: true, ignoreValue: true } as const;
      await atOnce(20, (nth) => grpc.call(PUT, { ...put, key: key(nth) }));
      await grpc.call(LEASE_REVOKE, { kind: "lease-revoke", id });
    },
  };
}

export function jsonLoads(url: string): Loads {
  const post = async (path: string, body: object): Promise<IncomingMessage> => {
    const asked = request(url + path, { method: "POST", agent: false }).end(JSON.stringify(body));
    const [response] = (await once(asked, "response")) as [IncomingMessage];
    if (response.statusCode !== 200) throw new Error(String(await response.toArray()));
    return response.on("error", () => {});
  };
  const read = async (path: string, body = {}) => finished((await post(path, body)).resume());
  return {
    "a long range": () => read("/v3/kv/range", inJson(380)),
    async "responses that nobody reads"() {
      const sorted = { ...inJson(LARGE_KEYS), sort_order: "DESCEND" };
      const responses: IncomingMessage[] = [];
      while (responses.length < 10) responses.push(await post("/v3/kv/range", sorted));
      for (const response of responses) response.destroy();
    },
    async "live page"() {
      for (const path of ["/keys", "/history"]) await read(path, inJson(KEYS));
      assert.ok(Object(await (await fetch(`${url}/store`)).json()).revision > KEYS);
    },
    HashKV: () => read("/v3/maintenance/hashkv"),
    "canceled snapshots": () =>
      atOnce(
        10,
        async () => (await post("/v3/maintenance/snapshot", {})).destroy(),
        /Another backup/,
      ),
    defragment: () => read("/v3/maintenance/defragment"),
  };
}

/** Deletes all keys in one revision, while a watch gets their previous values. */
export async function watchDeletion(grpc: GrpcClient): Promise<void> {
  const { count, header } = await grpc.call(RANGE, { ...ALL, countOnly: true });
  // Otherwise the member's own compaction could overtake the watch.
  await grpc.call(COMPACT, { kind: "compact", revision: header?.revision ?? 0 });
  const stream = grpc.open(WATCH);
  const rest = { startRevision: 0, progressNotify: false, filters: [], watchId: 0 };
  stream.send({ create: { ...ALL, ...rest, prevKv: true, fragment: true } });
  await stream.next();
  await grpc.call(TXN, { kind: "txn", success: [{ ...ALL, kind: "delete-range" }] });
  for (let nth = KEYS - count; nth < KEYS; ) {
    const { events = [] } = (await stream.next()) ?? {};
    assert.ok(
      events.length > 0 &&
        events.every(({ prevKv }) => prevKv && valueAt(nth++).equals(prevKv.value)),
    );
  }
  stream.cancel();
}
