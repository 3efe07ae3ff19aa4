/** Members whose values have left memory: damage, slow disks, starts, transfers and quotas. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { CallError, type OperatorRequest } from "@holdfast/cluster/internal";
import { FORMATS } from "@holdfast/replica/internal";
import { foundedBy } from "@holdfast/testkit";
import type { SimDisk } from "@holdfast/virtual";
import { decodeCapabilities } from "../src/capabilities.ts";
import { PeerPort } from "../src/peer-port/peer-port.ts";
import { type MemberScene, withMembers } from "./member-scene.ts";

const KEYS = Array.from({ length: 20 }, (_, nth) => `key/${nth + 10}`);
const valueAt = (key: string) => `<${key}>`.padEnd(2000, ".");
const bytes = (text: string) => new Uint8Array(Buffer.from(text));
const UNREADABLE = { name: "NotDone", reason: "unreadable" };

type Started = Awaited<ReturnType<MemberScene["start"]>>;

/** Members with a cache of zero, which call each other past the network. */
class Cached {
  readonly stage: MemberScene;
  readonly running = new Map<number, Started>();
  /** Calls between members fail. */
  isCutOff = false;

  constructor(stage: MemberScene) {
    this.stage = stage;
    stage.packSizes = { thresholdBytes: 1, packBytes: 10_000 };
    stage.memory = { cacheBytes: 0 };
    stage.config = { trailingEntries: 0 };
    stage.options = { addresses: Object.fromEntries(stage.voters.map((id) => [id, String(id)])) };
  }

  at(id: number): Started {
    return this.running.get(id) ?? assert.fail(`member ${id} is down`);
  }

  async start(id: number): Promise<Started> {
    this.stage.peers.set(id, { random: () => 1, hash: String, call: this.#call.bind(this) });
    this.running.set(id, await this.stage.start(id));
    return this.at(id);
  }

  async crash(id: number): Promise<void> {
    this.running.get(id)?.port.preferred?.close();
    this.running.delete(id);
    await this.stage.crash(id);
  }

  /** Twice, so that the log is of no help. */
  async save(): Promise<void> {
    for (let nth = 0; nth < 2; nth++) {
      await this.at(1).cluster.kv.put("small", String(nth));
      await this.stage.clock.sleep(500);
      for (const { replica } of this.running.values()) await replica.snapshot();
    }
  }

  disk(id: number): SimDisk {
    return this.stage.disks.get(id) ?? assert.fail("no disk");
  }

  packs(id: number): readonly string[] {
    return this.disk(id)
      .names()
      .filter((name) => name.endsWith(".pack"));
  }

  damage(id: number, key: string): void {
    const disk = this.disk(id);
    const at = (name: string) => Buffer.from(disk.bytesOf(name)).indexOf(`<${key}>`);
    for (const name of this.packs(id)) if (at(name) >= 0) disk.flipBit(name, at(name) + 99, 1);
  }

  async #call(address: string, request: OperatorRequest): Promise<unknown> {
    const { clock } = this.stage;
    await clock.sleep(1);
    const other = this.isCutOff ? undefined : this.running.get(Number(address));
    if (other === undefined) throw new CallError("NOT_REACHED", "refused", { reason: "unsent" });
    const { replica, port } = other;
    return await new PeerPort({ replica, clock, administration: port, member: port }).operate(
      request,
      true,
    );
  }
}

function withCached(
  ids: readonly number[],
  scene: (all: Cached, stage: MemberScene) => Promise<void>,
) {
  return withMembers(async (stage) => {
    stage.voters = ids;
    stage.founding = foundedBy(ids);
    const all = new Cached(stage);
    for (const id of ids) await all.start(id);
    for (const key of KEYS) await all.at(1).cluster.kv.put(key, valueAt(key));
    await stage.clock.sleep(3000);
    await all.save();
    assert.equal(all.at(1).port.store.local.onDiskBytes, 40_000);
    await scene(all, stage);
  });
}

async function assertWhole({ cluster }: Started): Promise<void> {
  for (const key of KEYS) assert.equal((await cluster.kv.get(key))?.value, valueAt(key));
}

const problemsOf = ({ parts }: Started) => parts.problems.map(({ text }) => text).join("; ");

function swap({ port }: Started, key: string) {
  const compare = [
    { key: bytes(key), target: "value", result: "equal", operand: bytes(valueAt(key)) } as const,
  ];
  return port.store.execute({
    kind: "txn",
    compare,
    success: [{ kind: "put", key: bytes("swapped") }],
  });
}

test("cache-3 a damaged value comes from another member, and its pack is written again", () =>
  withCached([1, 2, 3], async (all, { clock }) => {
    for (const id of [1, 2]) all.damage(id, "key/12");

    await assertWhole(all.at(1));
    await clock.sleep(5000);

    assert.equal(
      all
        .disk(1)
        .names()
        .filter((name) => name.endsWith(".pack.damaged")).length,
      1,
    );
    all.isCutOff = true;
    await assertWhole(all.at(1));
  }));

test("a value that no member delivers fails only its calls, and a watch waits for it", () =>
  withCached([1, 2, 3], async (all, { clock }) => {
    const { cluster } = all.at(1);
    all.isCutOff = true;
    all.damage(1, "key/12");
    await assert.rejects(cluster.kv.get("key/12"), UNREADABLE);
    await assert.rejects(swap(all.at(1), "key/12"), UNREADABLE);
    assert.equal((await cluster.kv.get("key/13"))?.value, valueAt("key/13"));
    assert.match(problemsOf(all.at(1)), /can't read the value of "key\/12" at revision 4/);
    const watched = (async () => {
      for await (const { item } of cluster.kv.watch("key/12", { revision: 1 })) return item?.value;
      return undefined;
    })();
    await clock.sleep(3000);

    all.isCutOff = false;

    assert.equal(await watched, valueAt("key/12"));
    await clock.sleep(20_000);
    assert.equal(problemsOf(all.at(1)), "");
  }));

test("cache-5 a member applies nothing until it has the value that a command depends on", () =>
  withCached([1, 2, 3], async (all, { clock }) => {
    all.isCutOff = true;
    all.damage(3, "key/12");
    assert.equal(Object(await swap(all.at(1), "key/12")).succeeded, true);
    await clock.sleep(60_000);
    const { port, failures } = all.at(3);
    assert.match(problemsOf(all.at(3)), /applies no entries until/);
    assert.equal(port.store.local.revision, all.at(1).port.store.local.revision - 1);

    all.isCutOff = false;
    await clock.sleep(10_000);

    assert.equal(port.store.local.revision, all.at(1).port.store.local.revision);
    assert.deepEqual([failures, problemsOf(all.at(3))], [[], ""]);
  }));

test("a member that is alone loses only the response that needs a damaged value", () =>
  withCached([1], async (all) => {
    const { port, cluster } = all.at(1);
    all.damage(1, "key/12");

    const put = await port.store.execute({ kind: "put", key: bytes("key/12"), prevKv: true });

    assert.deepEqual([put.kind, Object(put).isUnreadable], ["oversized", true]);
    assert.equal((await cluster.kv.get("key/12"))?.value, "");
  }));

test("a write whose response needs a value that all members have lost is refused, and stops none", () =>
  withCached([1, 2, 3], async (all, { clock }) => {
    const { port, cluster } = all.at(1);
    const key = bytes("key/12");
    for (const id of [1, 2, 3]) all.damage(id, "key/12");
    await assert.rejects(cluster.kv.get("key/12"), UNREADABLE);
    const withRead = (revision: number) =>
      port.store.execute({
        kind: "txn",
        success: [
          { kind: "put", key: bytes("other") },
          { kind: "range", key, revision },
        ],
      });

    for (const kind of ["put", "delete-range"] as const)
      await assert.rejects(port.store.execute({ kind, key, prevKv: true }), UNREADABLE);
    await assert.rejects(withRead(0), UNREADABLE);
    await cluster.kv.put("key/12", "new");
    await assert.rejects(withRead(4), UNREADABLE);

    assert.equal((await withRead(0)).kind, "txn");
    await clock.sleep(40_000);
    for (const { failures } of all.running.values()) assert.deepEqual(failures, []);
  }));

for (const ids of [[1], [1, 2, 3]]) {
  test(`cache-7 a value that is lost on all of ${ids.length} stops no checkpoint, and costs no history`, () =>
    withCached(ids, async (all, { clock }) => {
      for (const id of ids) all.damage(id, "key/12");
      await assert.rejects(all.at(1).cluster.kv.get("key/12"), UNREADABLE);
      await all.at(1).cluster.kv.put("new", valueAt("new"));
      await clock.sleep(10_000);
      const { logStart } = all.at(1).replica.status();

      await all.save();

      assert.ok(all.at(1).replica.status().logStart > logStart);
      assert.equal(all.at(1).port.store.local.onDiskBytes, 42_000);
      await assert.rejects(all.at(1).replica.backup().next(), /would lack a damaged value/);
      await all.crash(1);
      const { cluster, port, replica } = await all.start(1);
      assert.equal((await cluster.kv.get("new"))?.value, valueAt("new"));
      await assert.rejects(cluster.kv.get("key/12"), UNREADABLE);
      await cluster.kv.put("key/12", valueAt("key/12"));
      const { revision } = port.store.local;
      await clock.sleep(30_000);
      assert.equal(port.store.local.compactedRevision, -1);
      assert.match(problemsOf(all.at(1)), new RegExp(`compact to revision ${revision}$`));

      await cluster.kv.compact(revision);
      await all.save();

      for await (const _chunk of replica.backup());
      assert.equal(problemsOf(all.at(1)), "");
      await assertWhole(all.at(1));
    }));
}

test("cache-7 no checkpoint replaces the log that has the last copy of a value", () =>
  withCached([1], async (all, { clock }) => {
    const { cluster, replica } = all.at(1);
    await cluster.kv.put("new", valueAt("new"));
    await replica.snapshot();
    all.damage(1, "new");
    await assert.rejects(cluster.kv.get("new"), UNREADABLE);
    for (let nth = 0; nth < 3; nth++) {
      await cluster.kv.put("small", "x");
      await clock.sleep(5000);
      await replica.snapshot().catch(() => {});
    }

    await all.crash(1);

    assert.equal((await (await all.start(1)).cluster.kv.get("new"))?.value, valueAt("new"));
  }));

test("cache-8 a lock outlasts commands that wait for its member's slow disk", () =>
  withCached([1, 2, 3], async (all, { clock }) => {
    const { cluster, parts } = all.at(1);
    const source = parts.store.cache?.source ?? assert.fail("no source");
    const read = source.read.bind(source);
    source.read = (...args) => clock.sleep(4000).then(() => read(...args));
    const lock = await cluster.lock("held", { ttlMs: 5000 });

    for (const key of KEYS.slice(0, 4)) await swap(all.at(2), key);
    await clock.sleep(20_000);

    assert.equal(lock.signal.aborted, false);
    assert.equal(await all.at(2).cluster.tryLock("held"), undefined);
  }));

test("spare slabs are freed after ten seconds without a write", () =>
  withCached([1], async (all, { clock }) => {
    const { cluster, port, replica } = all.at(1);
    for (const key of KEYS) await cluster.kv.put(key, "-".repeat(200_000));
    await replica.snapshot();
    await clock.sleep(8000);
    assert.equal(port.store.local.spareSlabs.hasSpares, true);
    await clock.sleep(3000);
    assert.equal(port.store.local.spareSlabs.hasSpares, false);
  }));

test("cache-6 a start passes a damaged value, unless the log needs it: then the next one verifies all", () =>
  withCached([1, 2, 3], async (all, { clock }) => {
    await all.crash(3);
    all.damage(3, "key/12");
    await assertWhole(await all.start(3));
    await all.save();
    await swap(all.at(3), "key/13");
    await clock.sleep(500);
    all.at(3).port.preferred?.close();
    await all.stage.kill(3);
    all.damage(3, "key/13");

    await assert.rejects(all.start(3), {
      code: "MACHINE_FAILED",
      message: /Start this member again/,
    });

    all.stage.network.detach(3);
    await all.start(3);
    assert.ok(all.disk(3).has("identity.dat.lost") && !all.disk(3).has("verify-packs"));
  }));

test("a member that was away stores the leader's packs as they come, and keeps its old store", () =>
  withCached([1, 2, 3], async (all, { clock, files }) => {
    await all.crash(3);
    await all.at(1).cluster.kv.put("new", valueAt("new"));
    await all.save();
    const { port, replica } = await all.start(3);
    await clock.sleep(300);
    while (port.store.local.onDiskBytes !== 42_000) await clock.sleep(1);

    const kept = Buffer.concat([...(files.get(3)?.values() ?? [])].flat());
    await clock.sleep(1000);
    assert.deepEqual(all.packs(3), all.packs(replica.status().leader));
    await all.save();
    assert.ok(all.packs(3).some((name) => all.packs(replica.status().leader).includes(name)));
    await assertWhole(all.at(3));
    assert.ok(kept.length === 0 || kept.includes(valueAt("key/12")));
  }));

test("reads of a slow disk delay no write and no renewal, and end at their time limit", () =>
  withCached([1, 2, 3], async (all, { clock }) => {
    const { cluster, parts } = all.at(1);
    const source = parts.store.cache?.source ?? assert.fail("no source");
    const read = source.read.bind(source);
    let [reading, mostReading] = [0, 0];
    source.read = async (...args) => {
      mostReading = Math.max(mostReading, ++reading);
      await clock.sleep(2000);
      return await read(...args).finally(() => reading--);
    };
    const lock = await cluster.lock("n".repeat(300), { ttlMs: 5000 });
    const reads = KEYS.map((key) =>
      cluster.kv.get(key, { timeoutMs: 3000 }).catch(({ reason }) => reason),
    );
    const began = clock.now();

    await cluster.kv.put("key/12", "new");

    assert.ok(clock.now() - began < 200);
    assert.equal((await Promise.all(reads)).filter((one) => one === "no-answer").length, 18);
    await clock.sleep(20_000);
    assert.deepEqual([lock.signal.aborted, mostReading], [false, 2]);
  }));

for (const format of [4, 5]) {
  test(`with cluster format ${format} a store that differs is found and repaired`, (context) => {
    const { newest } = FORMATS;
    context.after(() => Object.assign(FORMATS, { newest }));
    Object.assign(FORMATS, { newest: format });
    return withCached([1, 2, 3], async (all, { clock, files }) => {
      const { cluster, parts } = all.at(1);
      const before = parts.store.cache?.counts.read;
      await cluster.kv.put("small", "x");
      await clock.sleep(10_000);
      assert.equal(parts.store.cache?.counts.read === before, format === 5, "it reads no value");
      await cluster.kv.put("flipped", valueAt("flipped"));
      await clock.sleep(10);
      all
        .at(3)
        .port.store.local.history(bytes("flipped"), ({ value }) => value.fill(0, 9, 10) && false);

      await clock.sleep(30_000);

      assert.equal((await all.at(3).cluster.kv.get("flipped"))?.value, valueAt("flipped"));
      await assertWhole(all.at(3));
      assert.ok(
        Buffer.concat([...(files.get(3)?.values() ?? [])].flat()).includes(valueAt("key/12")),
      );
    });
  });
}

test("a store that exceeds the memory isn't copied through the log: its member says what to do", () =>
  withCached([1, 2, 3], async (all, stage) => {
    stage.memory = { cacheBytes: 0, memoryQuotaBytes: 30_000 };
    await all.crash(3);
    const { port } = await all.start(3);
    await stage.clock.sleep(5000);
    await all.at(1).cluster.kv.put("flipped", "right");
    await stage.clock.sleep(10);
    port.store.local.history(bytes("flipped"), ({ value }) => value.fill(0) && false);

    await stage.clock.sleep(30_000);

    assert.match(
      problemsOf(all.at(3)),
      /too large for a copy in memory: stop it, move its directory/,
    );
    await assert.rejects(all.at(1).port.repairs.adopt(1), { reason: "too-large" });
  }));

test("values count against the quota of the disk, and keys against that of the memory", () =>
  withCached([1, 2, 3], async (all, stage) => {
    stage.quotas.set(3, 60_000);
    stage.memory = { cacheBytes: 0, memoryQuotaBytes: 8000 };
    await all.crash(3);
    const { parts } = await all.start(3);
    await stage.clock.sleep(3000);
    const fill = async (name: string, value: string) => {
      for (let nth = 0; ; nth++) await all.at(1).cluster.kv.put(`${name}${nth}`, value);
    };

    await assert.rejects(fill("large", valueAt("")), {
      message: /of its quota of 60.0 kB: .* larger disk/,
    });
    await all.at(1).cluster.kv.delete({ prefix: "large" });
    await assert.rejects(fill("tiny", ""), {
      message: /of its quota of 8.0 kB in memory: .* more memory/,
    });

    const { quotaBytes, memoryQuotaBytes } = decodeCapabilities(parts.release) ?? {};
    assert.deepEqual([quotaBytes, memoryQuotaBytes], [60_000, 8000]);
  }));
