/** The handle on real members and clients: arguments, time limits, outages and closing. */

import assert from "node:assert/strict";
import { getEventListeners, once } from "node:events";
import { test } from "node:test";
import { ClusterHandle, machine } from "@holdfast/library";
import { type ClientScene, withClients } from "./client-scene.ts";

const counter = machine({
  state: () => ({ total: 0 }),
  commands: { add: (state, n: number) => (state.total += n) },
  queries: { total: ({ total }) => total },
});

type Careless = Record<string, (...args: unknown[]) => unknown>;

function connect(stage: ClientScene) {
  const { clock, random } = stage;
  const port = stage.connect();
  const platform = {
    clock,
    date: () => clock.now(),
    createController: () => new AbortController(),
    drawLeaseId: () => BigInt(random.word()) + 1n,
    holder: "client",
  };
  return new ClusterHandle({ port, platform, machine: counter, close: () => port.close() });
}

function first<T>(values: AsyncIterable<T>): Promise<IteratorResult<T>> {
  return values[Symbol.asyncIterator]().next();
}

test("a call with an option or argument that it doesn't know fails with a sentence", () =>
  withClients(1, async (stage) => {
    const [{ cluster }] = await stage.startAll(counter);
    const task = (): void => assert.fail("it has run");
    const mistakes: readonly (readonly [string, readonly unknown[], RegExp])[] = [
      ["lock", ["a", null], /^options: must be an object with any of ttlMs, .*got null$/],
      ["lock", ["a", "fast"], /^options: .*got "fast"$/],
      ["lock", ["a", new AbortController().signal], /^options: .*of type AbortSignal$/],
      ["lock", ["a", {}, task], /^lock: takes at most 2 arguments, got 3$/],
      ["lock", ["a", task, { timeoutMs: 5 }], /^timeoutMs: unknown option; .*waitMs$/],
      ["lock", ["a", { ttlMs: "6000" }], /^ttlMs: must be a number from 5000 .*got "6000"$/],
      ["lock", ["a", { waitMs: -1 }], /^waitMs: must be a number, 0 or more, got -1$/],
      ["lock", ["a", { signal: new AbortController() }], /^signal: must be an AbortSignal/],
      ["lock", ["a\ud83d"], /^name: must not have half of a surrogate pair, got "a\\ud83d"$/],
      ["holder", [Symbol("a")], /^name: must be text .*got Symbol\(a\)$/],
      ["tryLock", ["a", { waitMs: 5 }], /^waitMs: unknown option/],
      ["semaphore", ["a", 1.5], /^permits: must be a whole number, 1 or more, got 1.5$/],
      ["lead", ["a", {}, task], /^lead: takes at most 2 arguments, got 3$/],
      ["once", ["a", task, { rememberMs: 0 }], /^rememberMs: must be from 1000 /],
      ["map", ["a", { ttlMs: 5000 }], /^map: takes at most one argument, got 2$/],
      ["with", [{ signal: true }], /^signal: must be an AbortSignal, got true$/],
      ["close", [{ grace: 5 }], /^grace: unknown option; valid options are graceMs$/],
      ["close", [5000], /^options: .*got 5000$/],
    ];
    for (const [call, args, message] of mistakes) {
      await assert.rejects(async () => (cluster as unknown as Careless)[call]?.(...args), {
        message,
      });
    }
    const add = cluster.do.add as (...args: unknown[]) => Promise<number>;
    await assert.rejects(add(1, 2), { message: "add: takes at most one argument, got 2" });
    assert.equal(await cluster.ask.total(), 0);
  }));

test("calls can be callbacks of collections, and close a listener", () =>
  withClients(2, async (stage) => {
    const [one, two] = await stage.startAll(counter);
    const { cluster } = one;
    assert.deepEqual(await Promise.all([1, 2].map(cluster.do.add)), [1, 3]);
    new Set([4]).forEach(cluster.do.add as (n: number) => void);
    assert.equal(await cluster.do.add(0), 7);
    const lock = await cluster.lock("a");
    lock.signal.addEventListener("abort", cluster.close.bind(cluster) as () => void);
    await cluster.close("SIGTERM" as never);
    assert.equal(await two.cluster.holder("a"), undefined);
  }));

test("a watch waits through an outage, unless `timeoutMs` limits its first answer", () =>
  withClients(3, async (stage) => {
    const [{ cluster: member }] = await stage.startAll(counter);
    await stage.clock.sleep(60_000);
    const handles = [member, connect(stage)];
    const { signal } = new AbortController();
    const running = handles.map((one) => one.watch.total()[Symbol.asyncIterator]());
    for (const values of running) await values.next();
    const later = Promise.all(running.map((values) => values.next()));
    for (const id of [2, 3]) await stage.crash(id);
    await stage.clock.sleep(5000);
    for (const one of handles) {
      const begun = stage.clock.now();
      const hasty = one.with({ timeoutMs: 1000, signal });
      await assert.rejects(first(hasty.watch.total()), { name: "NotDone" });
      assert.equal(Math.round(stage.clock.now() - begun), 1000);
    }
    const patient = Promise.all(handles.map((one) => first(one.watch.total())));
    await stage.clock.sleep(90_000);
    assert.deepEqual(getEventListeners(signal, "abort"), []);
    await stage.start(2, counter);
    assert.equal((await patient).length, 2);
    await member.do.add(1);
    for (const { value } of await later) assert.equal(value, 1);
  }));

test("a watch that has no answer yet ends at once when its member closes or fails", () =>
  withClients(4, async (stage) => {
    const one = await stage.start(1, counter);
    const two = await stage.start(2, counter);
    const [closing, failing] = [one, two].map(({ cluster }) => first(cluster.watch.total()));
    const begun = stage.clock.now();
    const broken = new Error("The disk is gone");
    two.cluster.fail(broken);
    const closed = one.cluster.close();
    await assert.rejects(async () => failing, { name: "NotDone", cause: broken });
    assert.equal((await closing)?.done, true);
    assert.equal(stage.clock.now(), begun);
    await closed;
  }));

test("a task that winds down can still write, also with its lease", () =>
  withClients(5, async (stage) => {
    const [{ cluster: member }] = await stage.startAll(counter);
    const client = connect(stage);
    const progress = await client.map<number>("progress");
    const job = client.once("import", async (lease) => {
      await once(lease.signal, "abort");
      await client.with({ lease }).do.add(5);
      await progress.set("rows", 5);
      assert.equal(progress.get("rows"), 5);
      await assert.rejects(client.lock("other"), { reason: "closed" });
    });
    const interrupted = assert.rejects(job, { code: "LEASE_ENDED", message: /runs it again/ });
    await stage.clock.sleep(1000);
    await client.close();
    await interrupted;
    assert.equal(await member.ask.total(), 5);
    assert.equal(await member.once("import", () => {}), true);
  }));

test("close from inside a loop ends after graceMs", () =>
  withClients(6, async (stage) => {
    const [{ cluster: member }] = await stage.startAll(counter);
    const client = connect(stage);
    for await (const _term of client.lead("poller")) {
      const begun = stage.clock.now();
      await client.close({ graceMs: 0 });
      assert.ok(stage.clock.now() - begun < 100);
    }
    assert.equal(await member.holder("poller"), undefined);
  }));

test("locks-5 a release during an outage frees the name once the cluster is back", () =>
  withClients(7, async (stage) => {
    const [{ cluster: member }] = await stage.startAll(counter);
    const client = connect(stage);
    const long = { ttlMs: 600_000 };
    const locks = [await member.lock("a", long), await client.lock("b", long)];
    for (const id of [2, 3]) await stage.crash(id);
    const failed = [member.lock("c", long), client.lock("d", long)];
    await Promise.all(failed.map((call) => assert.rejects(call, { name: "NotDone" })));
    await Promise.all(locks.map((lock) => lock.release()));
    await stage.clock.sleep(30_000);
    await stage.start(2, counter);
    await stage.clock.sleep(8000);
    for (const name of "abcd") assert.equal(await member.holder(name), undefined, name);
  }));
