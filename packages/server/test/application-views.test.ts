/** The state, the timers and the keys of an application, as the live page gets them. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { RunningMember } from "@holdfast/node";
import type { KeysPage, MachineState, StorePage } from "@holdfast/server";
import { serve } from "@holdfast/server";
import { eventually, freePorts } from "@holdfast/testkit";
import { machine, open } from "holdfast";
import { openPage } from "./page-scene.ts";
import { ask } from "./requests.ts";
import { newDir, QUIET } from "./server-scene.ts";
import { base64, bytes } from "./text.ts";

const MARK_LEASE = 2n ** 63n - 1n;
const seats = machine({
  state: () => ({ held: new Map<string, string>() }),
  commands: {
    hold(state, [seat, note]: [string, string], at) {
      state.held.set(seat, "ann");
      at.schedule(seat, { afterMs: 600_000 + note.length, command: "free", input: [seat, note] });
    },
    free: (state, [seat]: [string, string]) => state.held.delete(seat),
  },
});

/** With the URLs of its own page, and of one that has only its port for peers. */
async function openApplication(t: TestContext) {
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const member = await open({
    dir: newDir(t),
    members: { 1: address },
    machine: seats,
    log: QUIET,
  });
  t.after(() => member.close());
  const own = await serve(member, { listen: "127.0.0.1:0" });
  const { url } = await openPage(t, { servers: [{ address, kind: "peer" }] });
  await eventually("it is seen", async () => (await ask(`${url}/live/store`)).status === 200);
  return { member, urls: [`http://${own.address}`, url] };
}

async function get<T>(url: string, body?: object): Promise<T> {
  const { status, text } = await ask(url, { body: body && JSON.stringify(body) });
  assert.equal(status, 200, text);
  return JSON.parse(text);
}

test("the page gets the beginning of the state, and the timers that are due first", async (t) => {
  const { member, urls } = await openApplication(t);
  await member.do.hold(["large", "x".repeat(1e6)]);
  await member.do.hold(["first", ""]);
  const later = "x".repeat(100_000);
  // On a busy machine, the last calls of a burst this large would miss their deadline.
  for (let at = 0; at < 60; at++) await member.do.hold([`${at}`, later]);

  for (const url of urls) {
    const { id, state, timers, timerCount } = await get<MachineState>(`${url}/live/machine`);
    const held = state.parts?.[0];
    assert.deepEqual([id, held?.text, held?.parts?.length, held?.more], [1, "Map(62)", 50, 12]);
    const [first, second] = timers;
    assert.deepEqual(
      [timerCount, timers.length, first?.key, first?.command],
      [62, 20, "first", "free"],
    );
    assert.equal(first?.input?.parts?.[0]?.text, '"first"');
    assert.ok(first.leftMs > 0 && first.leftMs <= 600_000, `${first.leftMs} ms`);
    assert.deepEqual(Object.keys(second ?? {}), ["key", "leftMs"]);
  }
});

test("marks and records of jobs don't hide the keys, maps and leases of a program", async (t) => {
  const { member, urls } = await openApplication(t);
  await member.once("backup", () => {});
  member.schedule("sweep", { everyMs: 3_600_000 }, () => {});
  await eventually("the record", () => member.metrics().includes('{schedule="sweep"}'));
  // As many copies of marks as `once` would leave, but sooner.
  const { store } = RunningMember.partsOf(member)?.port ?? assert.fail();
  await store.execute({ kind: "lease-grant", id: MARK_LEASE, ttl: 3600 });
  for (let part = 0; part < 120; part++) {
    const success = Array.from({ length: 100 }, (_, at) => {
      return { kind: "put", key: bytes(`mail ${part} ${at}`), lease: MARK_LEASE } as const;
    });
    await store.execute({ kind: "txn", success });
  }
  await member.kv.put("greeting", "hello", { ttlMs: 3_600_000 });
  await (await member.map("users")).set("ann", 1);
  const all = { key: base64("\0"), range_end: base64("\0") };

  for (const url of urls) {
    const kvs = ["greeting", "users/ann"].map((key) => ({ key: base64(key) }));
    assert.deepEqual(await get(`${url}/keys`, all), { kvs, count: 2, hasUncounted: false });
    const { maps, leases, schedules } = await get<StorePage>(`${url}/live/store`);
    assert.deepEqual(maps, { first: [{ name: "users", items: 1 }], count: 1, isWhole: true });
    assert.deepEqual(
      leases.flatMap(({ keys }) => keys.map(({ key }) => atob(key))),
      ["greeting"],
    );
    assert.deepEqual([schedules?.count, schedules?.first[0]?.name], [1, "sweep"]);
  }

  await Promise.all(Array.from({ length: 250 }, (_, at) => member.kv.put(`a${at}`, "")));
  const { kvs, count, hasUncounted } = await get<KeysPage>(`${urls[0]}/keys`, all);
  assert.deepEqual([kvs.length, count, hasUncounted], [200, 251, true]);
});

test("the list of keys has those of locks, unless the request hides them", async (t) => {
  const { member, urls } = await openApplication(t);
  await member.lock("order", { ttlMs: 600_000 });
  const all = { key: base64("\0"), range_end: base64("\0") };

  for (const url of urls) {
    assert.equal((await get<KeysPage>(`${url}/keys`, all)).count, 1);
    assert.equal((await get<KeysPage>(`${url}/keys`, { ...all, hide_locks: true })).count, 0);
  }
});
