/** What long queues cost, in entries, requests and keys that the store looks at. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeCommand, Versions } from "@holdfast/kv";
import { NotDone } from "../src/errors.ts";
import { HeldLease, type Lease } from "../src/locks/lease.ts";
import { type Member, play, type Scene } from "./recipes-scene.ts";

/** Between two renewals, with the default TTL. */
const PERIOD_MS = 2400;

type Call = (member: Member) => Promise<Lease>;

const lock: Call = ({ recipes }) => recipes.lock("name");

const CALLS: Readonly<Record<string, Call>> = {
  lock,
  semaphore: ({ recipes }) => recipes.semaphore("name", 3),
};

/** Counts the entries from a process, their bytes, and its requests and watches in flight. */
function meter({ port }: Member) {
  const seen = { entries: 0, bytes: 0, open: 0, openMax: 0 };
  const [execute, watch] = [port.execute.bind(port), port.watch.bind(port)];
  const begin = (): void => {
    seen.openMax = Math.max(seen.openMax, ++seen.open);
  };
  port.execute = (command, options) => {
    seen.entries++;
    seen.bytes += encodeCommand(command).length;
    begin();
    return execute(command, options).finally(() => seen.open--);
  };
  port.watch = async function* (request, signal) {
    begin();
    try {
      yield* watch(request, signal);
    } finally {
      seen.open--;
    }
  };
  return seen;
}

/** The store finds the version of each key that it reads, scans or counts. */
async function keysLookedAt(run: () => Promise<void>): Promise<number> {
  const { asOf } = Versions.prototype;
  let keys = 0;
  Versions.prototype.asOf = function (version, revision) {
    keys++;
    return asOf.call(this, version, revision);
  };
  await run().finally(() => Object.assign(Versions.prototype, { asOf }));
  return keys;
}

/** Keys that the store looks at for each of 100 hand-overs, while `waiters` calls wait. */
async function keysPerHandOver(scene: Scene, call: Call, waiters: number): Promise<number> {
  const members = [scene.open(), scene.open(), scene.open()];
  const first = await lock(scene.open());
  const calls: ReturnType<Call>[] = [];
  for (let nth = 0; nth < waiters; nth++) {
    calls.push(call(members[nth % 3] as Member));
    // Otherwise the calls of different processes may enter the queue in another order.
    await scene.sleep(1);
  }
  const all = Promise.allSettled(calls);
  await scene.sleep(100);
  const keys = await keysLookedAt(async () => {
    await first.release();
    for (const next of calls.slice(0, 100)) await (await next).release();
  });
  await Promise.all([all, ...members.map(({ recipes }) => recipes.close())]);
  return keys / 100;
}

for (const [kind, call] of Object.entries(CALLS)) {
  test(`locks-10 the hand-over of a ${kind} doesn't read the queue`, () =>
    play(async (scene) => {
      // They hide the end of the queue.
      for (let item = 0; item < 1100; item++) await scene.put(`name/item-${item}`, "");
      const keys = await keysPerHandOver(scene, call, 400);
      assert.ok(keys < 300, `${keys} keys`);
    }));
}

test("locks-9 a process renews all its leases with one short entry, and sends few requests at once", () =>
  play(async (scene) => {
    const holder = await lock(scene.open());
    const member = scene.open();
    const seen = meter(member);
    const tokens: number[] = [];
    const calls = Array.from({ length: 600 }, (_, nth) =>
      member.recipes.locked("name", ({ token }) => {
        tokens[nth] = token;
      }),
    );
    await scene.sleep(100);
    const { entries, bytes } = seen;
    const { ranges } = member.port;
    await scene.sleep(5 * PERIOD_MS);
    assert.deepEqual([seen.entries - entries, member.port.ranges - ranges], [5, 0]);
    assert.ok(seen.bytes - bytes < 5 * 20, `${seen.bytes - bytes} bytes`);
    assert.equal(member.clock.timers, 3, "for the leases, the long waits and the watch");
    await holder.release();
    await Promise.all(calls);
    assert.ok(tokens.every((token, nth) => token > (tokens[nth - 1] ?? 0)));
    assert.ok(seen.openMax <= 2 * 256 + 1, `${seen.openMax} at once`);
  }));

test("a burst of calls may take longer than one call may, but only while the cluster answers", () =>
  play(async (scene) => {
    const { recipes, port } = scene.open();
    const burst = (name: string) =>
      Promise.allSettled(
        Array.from({ length: 600 }, () => recipes.semaphore(name, 1, { waitMs: 20_000 })),
      );
    const reasonsOf = (ends: PromiseSettledResult<Lease>[]) =>
      new Set(ends.map((end) => (end.status === "rejected" ? end.reason.reason : "held")));
    const execute = port.execute.bind(port);
    port.execute = (command, options) => {
      if ("grant" in command) port.link.cutUntil = scene.now + 2000;
      return execute(command, options);
    };
    assert.deepEqual(reasonsOf(await burst("a")), new Set(["held", "busy"]));
    port.execute = execute;
    port.link.cutUntil = Number.POSITIVE_INFINITY;
    const begun = scene.now;
    assert.deepEqual(reasonsOf(await burst("b")), new Set(["no-answer"]));
    assert.equal(Math.round(scene.now - begun), 5000);
  }));

test("waiters of a process keep their own TTL, signal and key", () =>
  play(async (scene) => {
    const holder = await lock(scene.open());
    const { recipes, process } = scene.open();
    const stop = new AbortController();
    const short = recipes.lock("name", { ttlMs: 5000 });
    const given = recipes.lock("name", { signal: stop.signal });
    void recipes.lock("name", { ttlMs: 20_000 });
    const evicted = assert.rejects(recipes.lock("name"), { message: /ended in the store/ });
    await scene.sleep(10);
    const newest = scene.items.toSorted((a, b) => b.createRevision - a.createRevision)[0];
    await scene.delete(`name/${newest?.lease.toString(16)}`);
    stop.abort();
    await Promise.all([assert.rejects(given, { message: /given up/ }), evicted]);
    assert.ok(scene.now < PERIOD_MS + 100, `at ${scene.now} ms`);
    await scene.sleep(30_000);
    await holder.release();
    await short;
    process.pause();
    const keysAfter = async (ms: number) => scene.sleep(ms).then(() => scene.items.length);
    assert.deepEqual(
      [await keysAfter(3000), await keysAfter(2100), await keysAfter(15_000)],
      [2, 1, 0],
    );
  }));

test("locks-10 a waiter doesn't wait for a call with fewer permits whose key was deleted", () =>
  play(async (scene) => {
    await scene.open().recipes.semaphore("name", 3);
    const { recipes } = scene.open();
    const evicted = assert.rejects(recipes.lock("name"), { message: /ended in the store/ });
    const next = recipes.semaphore("name", 3, { waitMs: 100 });
    await scene.sleep(10);
    const second = scene.items.toSorted((a, b) => a.createRevision - b.createRevision)[1];
    await scene.delete(`name/${second?.lease.toString(16)}`);
    await Promise.all([next, evicted]);
  }));

test("locks-7 a process keeps and frees many locks although each request takes long", () =>
  play(async (scene) => {
    const { recipes, port } = scene.open();
    const leases = await Promise.all(
      Array.from({ length: 300 }, (_, nth) => recipes.lock(`name-${nth}`, { ttlMs: 5000 })),
    );
    const range = port.range.bind(port);
    port.range = (request, options) => scene.sleep(1200).then(() => range(request, options));
    await scene.sleep(3500);
    assert.equal(leases.filter(({ signal }) => signal.aborted).length, 0);
    const execute = port.execute.bind(port);
    port.execute = (command, options) => scene.sleep(2600).then(() => execute(command, options));
    const closed = recipes.close();
    await scene.sleep(2700);
    assert.equal(scene.items.length, 0);
    await closed;
  }));

test("locks-9 leases are renewed one by one while members can't read a renewal of many", () =>
  play(async (scene) => {
    const member = scene.open();
    const { port } = member;
    const execute = port.execute.bind(port);
    port.execute = (command, options) =>
      command.kind === "lease-renew"
        ? Promise.reject(new NotDone("malformed", "This member can't read the call"))
        : execute(command, options);
    const [first, second] = [lock(member), lock(member)];
    await scene.sleep(30_000);
    assert.equal((await first).signal.aborted, false);
    await (await first).release();
    assert.equal((await second).signal.aborted, false);
  }));

test("overload-7 only the leases that an early answer leaves in doubt are renewed alone", () =>
  play(async (scene) => {
    const { port, recipes } = scene.open();
    const [certain, doubtful] = [await recipes.lock("a"), await recipes.lock("b")];
    assert.ok(certain instanceof HeldLease && doubtful instanceof HeldLease);
    const execute = port.execute.bind(port);
    const alone = new Set<bigint>();
    port.execute = async (command, options) => {
      if (command.kind === "lease-keep-alive") alone.add(command.id);
      const response = await execute(command, options);
      if (command.kind !== "lease-renew") return response;
      return { kind: "refused", error: "lease-not-found", renewed: [certain.id], revision: 1 };
    };

    await scene.sleep(30_000);

    assert.deepEqual([...alone], [doubtful.id]);
    assert.deepEqual([certain.signal.aborted, doubtful.signal.aborted], [false, false]);
  }));
