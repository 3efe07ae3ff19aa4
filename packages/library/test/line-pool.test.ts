/** Calls of members borrow their connections from a pool. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Clock } from "@holdfast/replica";
import { callMember } from "../src/client/ask-member.ts";
import type { Dialer } from "../src/client/line.ts";
import { LinePool } from "../src/client/line-pool.ts";
import { decodePacket, encodePacket } from "../src/client/packets.ts";

/** Members that answer each call with the number of its connection, except for the call `hang`. */
function setUp() {
  const timers = new Set<() => void>();
  const clock: Clock = {
    now: () => 0,
    soon: queueMicrotask,
    setTimer(_ms, run) {
      timers.add(run);
      return { cancel: () => timers.delete(run) };
    },
  };
  const open = new Map<number, () => void>();
  let dialed = 0;
  const dialer: Dialer = {
    dial(_address, events) {
      const nth = ++dialed;
      open.set(nth, () => events.closed("reset"));
      queueMicrotask(events.opened);
      const send = (bytes: Uint8Array) => {
        const [id = 0, word, request] = decodePacket(bytes) ?? [];
        if (word !== "operate" || Object(request).call === "hang") return;
        queueMicrotask(() => events.received(encodePacket(id, "done", nth)));
      };
      return { send, drained: async () => {}, close: () => open.delete(nth) };
    },
  };
  const pool = new LinePool(clock);
  const call = (address: string, more = {}) =>
    callMember(address, { call: "renew", pool, ...more }, { dialer, clock });
  return { pool, call, open, timers };
}

test("line pool: calls to one address share a connection, one after the other", async () => {
  const { call } = setUp();
  assert.deepEqual([await call("a"), await call("b"), await call("a")], [1, 2, 1]);
  assert.deepEqual(await Promise.all([call("a"), call("a")]), [1, 3]);
});

test("line pool: a connection that is lost, or still owes an answer, isn't used again", async () => {
  const { call, open } = setUp();
  await call("a");
  open.get(1)?.();
  assert.equal(await call("a"), 2);
  await assert.rejects(call("a", { call: "hang", signal: AbortSignal.abort() }));
  assert.equal(await call("a"), 3);
  assert.deepEqual([...open.keys()], [3]);
});

test("line pool: no connection outlasts its idle time or the pool", async () => {
  const { pool, call, open, timers } = setUp();
  await call("a");
  for (const run of timers) run();
  assert.equal(open.size, 0);
  await call("a");
  const late = call("b");
  pool.close();
  await late;
  assert.deepEqual([open.size, timers.size], [0, 0]);
});
