/** A member or a client of the benchmark `reads`. It runs the loads that its parent names. */

import assert from "node:assert/strict";
import { setMaxListeners } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { serve } from "@holdfast/server";
import { connect, open } from "holdfast";
import { atOnce, KEYS, keyAt, valueAt } from "./reads-data.ts";

const [list = "", id, dir = "", listen = ""] = process.argv.slice(2);
const members = list.split(",");
const peers = Object.fromEntries(members.map((address, nth) => [nth + 1, address]));
const member = id === undefined ? undefined : await open({ id: Number(id), dir, members: peers });
if (member !== undefined) await serve(member, { listen });
const cluster = member ?? (await connect({ members }));
const { kv } = cluster;

const ALL = { prefix: "k/" };
const PATIENT = { timeoutMs: 120_000 };
const TOO_LARGE = { reason: "too-large" };
const WRITERS = 4;
/** Their values exceed the memory that watches may take. */
const WATCHES = 250;

const LOADS: Readonly<Record<string, () => Promise<unknown>>> = {
  ready: () => kv.put("ready", "", PATIENT),
  async fill() {
    await atOnce(WRITERS, async (first) => {
      for (let nth = first; nth < KEYS; nth += WRITERS)
        await kv.put(keyAt(nth), valueAt(nth), PATIENT);
    });
  },
  async pages() {
    // A client is slower, and a third of the store already exceeds its memory.
    const end = member === undefined ? KEYS / 3 : KEYS;
    for (let nth = 0, after = ""; nth < end; after = keyAt(nth - 1)) {
      const page = await kv.list(ALL, { limit: 20, after, ...PATIENT });
      assert.ok(page.length > 0 && page.every(({ bytes }) => valueAt(nth++).equals(bytes)));
    }
  },
  gets: () => atOnce(1200, (nth) => kv.get(keyAt(nth), PATIENT)),
  lists: () => atOnce(50, () => kv.list(ALL, { limit: 40, ...PATIENT }), /lists in flight/),
  transactions: () => atOnce(60, () => kv.txn({ do: [{ list: { prefix: "k/000" } }] }, PATIENT)),
  async refusals() {
    await assert.rejects(kv.list(ALL, PATIENT), TOO_LARGE);
    await assert.rejects(cluster.map("k"), TOO_LARGE);
    await assert.rejects(kv.txn({ do: [{ list: ALL }, { delete: ALL }] }, PATIENT), TOO_LARGE);
  },
  timeouts: () => atOnce(200, () => assert.rejects(kv.list(ALL, { timeoutMs: 30 }))),
  async "stuck watches"() {
    const stop = new AbortController();
    setMaxListeners(0, stop.signal);
    const watch = (nth: number) => kv.watch(`watched/${nth}`, { signal: stop.signal }).next();
    const served = atOnce(WATCHES, watch, /open fewer/);
    for (let nth = 0; nth < WATCHES; nth++) await kv.put(`watched/${nth}`, valueAt(nth), PATIENT);
    return await served.finally(() => stop.abort());
  },
  async connections() {
    const connecting = Array.from({ length: 20 }, () => connect({ members: members.slice(0, 1) }));
    const clients = await Promise.all(connecting);
    const get = async (nth: number) => clients[nth % 20]?.kv.get(keyAt(nth), PATIENT);
    const gets = atOnce(1280, get, /disk is too slow/);
    await sleep(100);
    // This process stands still, so the answers pile up in the member.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2000);
    try {
      return await gets;
    } finally {
      await Promise.all(clients.map((client) => client.close()));
    }
  },
  async watches() {
    const last = await kv.get(keyAt(KEYS - 1), PATIENT);
    const revision = (last?.revision ?? 0) - 8;
    return await atOnce(100, async () => {
      for await (const { key } of kv.watch(ALL, { revision })) if (key === last?.key) return;
    });
  },
};

// A load that fails ends this process, and the parent prints its output.
process.on("message", (name: string) => {
  void LOADS[name]?.().then((result) => process.send?.({ result }));
});
process.send?.({});
