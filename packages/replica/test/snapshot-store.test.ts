/** The snapshot store on a healthy disk, and on one that is damaged, full or failing. */

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { InvariantError, type SnapshotChunk } from "@holdfast/raft";
import {
  DiskError,
  openSnapshots,
  SnapshotDamagedError,
  SnapshotMissingError,
  type SnapshotStore,
  StoreIdentityError,
  StoreVersionError,
} from "@holdfast/replica";
import type { SimDisk } from "@holdfast/virtual";
import { makeDisk } from "./crashes.ts";
import { CHUNK_BYTES, collect, open, state, transferOf } from "./snapshot-scenes.ts";
import { snapshotMeta } from "./writes.ts";

describe("snapshots.save", () => {
  it("an empty disk has no snapshot", async () => {
    const store = await open(makeDisk());
    assert.equal(store.newest(), undefined);
    assert.equal(store.bytesOf(1), 0);
    assert.equal(await store.chunk(1, 0), undefined);
    await assert.rejects(collect(store.stream(1)), SnapshotMissingError);
  });

  it("a saved snapshot is read back unchanged, also after a restart", async () => {
    const disk = makeDisk();
    const store = await open(disk);
    const meta = snapshotMeta(2 ** 40, 2 ** 33);
    await store.save(meta, [state(10), state(200), new Uint8Array(0), state(1)]);
    const expected = Uint8Array.from([...state(10), ...state(200), ...state(1)]);
    assert.deepEqual(await collect(store.stream(meta.index)), expected);

    const again = await open(disk.crash({ keep: "none" }));

    assert.deepEqual(again.newest(), meta);
    assert.deepEqual(await collect(again.stream(meta.index)), expected);
    assert.equal(again.bytesOf(meta.index), store.bytesOf(meta.index));
  });

  it("the source may be asynchronous or empty", async () => {
    const store = await open(makeDisk());
    await store.save(snapshotMeta(1, 1), []);
    assert.equal((await collect(store.stream(1))).length, 0);
    async function* source(): AsyncGenerator<Uint8Array> {
      yield state(100);
      await Promise.resolve();
      yield state(5);
    }
    await store.save(snapshotMeta(2, 1), source());
    assert.equal((await collect(store.stream(2))).length, 105);
  });

  it("only the two newest snapshots are kept, in whatever order they are saved", async () => {
    const disk = makeDisk();
    const store = await open(disk);
    for (const index of [10, 30, 20, 5, 40]) await store.save(snapshotMeta(index, 1), [state(9)]);
    assert.equal(store.newest()?.index, 40);
    assert.deepEqual(
      [5, 10, 20, 30, 40].map((index) => store.bytesOf(index) > 0),
      [false, false, false, true, true],
    );
    assert.equal((await disk.list()).length, 2);
  });

  it("E12 two saves at once run one after the other", async () => {
    const store = await open(makeDisk());
    await Promise.all([
      store.save(snapshotMeta(1, 1), [state(300)]),
      store.save(snapshotMeta(2, 1), [state(100)]),
    ]);
    assert.equal((await collect(store.stream(1))).length, 300);
    assert.equal((await collect(store.stream(2))).length, 100);
  });

  it("a source that throws leaves no file, and the next save works", async () => {
    const disk = makeDisk();
    const store = await open(disk);
    function* broken(): Generator<Uint8Array> {
      yield state(10);
      throw new RangeError("no more");
    }
    await assert.rejects(store.save(snapshotMeta(1, 1), broken()), RangeError);
    assert.deepEqual(await disk.list(), []);
    assert.equal(store.newest(), undefined);
    await store.save(snapshotMeta(2, 1), [state(10)]);
    assert.equal(store.newest()?.index, 2);
  });

  it("H12 a snapshot that doesn't fit on the disk leaves the older one as it is", async () => {
    const disk = makeDisk({ capacityBytes: 400 });
    const store = await open(disk);
    await store.save(snapshotMeta(1, 1), [state(100)]);
    await assert.rejects(store.save(snapshotMeta(2, 1), [state(900)]), hasCode("no-space"));
    assert.equal(store.newest()?.index, 1);
    assert.equal((await collect(store.stream(1))).length, 100);
    assert.equal((await disk.list()).length, 1);
  });

  it("a snapshot whose sync failed is not used", async () => {
    const disk = makeDisk({
      onOperation: (_count, operation) => (operation === "sync" ? "io" : undefined),
    });
    const store = await open(disk);
    await assert.rejects(store.save(snapshotMeta(1, 1), [state(100)]), hasCode("io"));
    assert.equal(store.newest(), undefined);
    assert.equal((await open(disk.crash({ keep: "all" }))).newest(), undefined);
  });
});

describe("snapshots from a peer", () => {
  it("a snapshot that arrives in chunks is checked, installed and durable", async () => {
    const { chunks, meta } = await transferOf(1000);
    const disk = makeDisk();
    const store = await open(disk);
    assert.ok(chunks.length > 10);
    assert.ok(chunks.every((chunk) => chunk.data.length <= CHUNK_BYTES));
    for (const chunk of chunks) await store.receive(chunk);
    assert.equal(store.newest(), undefined);
    assert.equal(await store.check(meta), true);
    await store.install(meta);
    assert.deepEqual(store.newest(), meta);

    const again = await open(disk.crash({ keep: "none" }));

    assert.deepEqual(again.newest(), meta);
    assert.deepEqual(await collect(again.stream(meta.index)), state(1000));
  });

  it("E17 repeated chunks, a transfer that starts again and a second install do no harm", async () => {
    const { chunks, meta } = await transferOf(500);
    const store = await open(makeDisk());

    for (const chunk of chunks.slice(0, 4)) await store.receive(chunk);
    for (const chunk of chunks) {
      await store.receive(chunk);
      await store.receive(chunk);
    }
    await store.receive(chunkAt(chunks, 2));
    assert.equal(await store.check(meta), true);
    for (const chunk of chunks) await store.receive(chunk);
    assert.equal(await store.check(meta), true);

    await store.install(meta);
    await store.install(meta);
    assert.deepEqual(await collect(store.stream(meta.index)), state(500));
  });

  it("E12 a newer snapshot may be complete before the last one is installed", async () => {
    const first = await transferOf(200, snapshotMeta(5, 1));
    const second = await transferOf(300, snapshotMeta(9, 2));
    const store = await open(makeDisk());
    for (const chunk of first.chunks) await store.receive(chunk);
    assert.equal(await store.check(first.meta), true);
    for (const chunk of second.chunks) await store.receive(chunk);
    await store.install(first.meta);
    assert.equal(await store.check(second.meta), true);
    await store.install(second.meta);
    assert.deepEqual(store.newest(), second.meta);
    assert.equal(store.bytesOf(5) > 0, true);
  });

  it("E12 a snapshot that waits to be installed is kept, however many come after it", async () => {
    const disk = makeDisk();
    const store = await open(disk);
    for (let index = 1; index <= 4; index += 1) {
      const { chunks, meta } = await transferOf(50, snapshotMeta(index, 1));
      for (const chunk of chunks) await store.receive(chunk);
      assert.equal(await store.check(meta), true);
    }
    for (let index = 1; index <= 4; index += 1) await store.install(snapshotMeta(index, 1));
    assert.deepEqual(store.newest(), snapshotMeta(4, 1));
  });

  it("a checked snapshot that is discarded leaves no file", async () => {
    const disk = makeDisk();
    const store = await open(disk);
    for (let index = 1; index <= 6; index += 1) {
      const { chunks, meta } = await transferOf(50, snapshotMeta(index, 1));
      for (const chunk of chunks) await store.receive(chunk);
      assert.equal(await store.check(meta), true);
      if (index < 6) await store.discard(meta);
    }
    assert.equal((await disk.list()).length, 1);
    await store.install(snapshotMeta(6, 1));
    assert.equal((await disk.list()).length, 1);
  });

  it("E12 a transfer that is dropped for a newer one leaves no file", async () => {
    const older = await transferOf(500, snapshotMeta(5, 1));
    const newer = await transferOf(300, snapshotMeta(9, 2));
    const disk = makeDisk();
    const store = await open(disk);
    for (const chunk of older.chunks.slice(0, 3)) await store.receive(chunk);
    for (const chunk of newer.chunks) await store.receive(chunk);
    assert.equal((await disk.list()).length, 1, "while it arrives");
    assert.equal(await store.check(newer.meta), true);
    await store.install(newer.meta);
    assert.equal((await disk.list()).length, 1, "when it is installed");
    assert.deepEqual(await collect(store.stream(9)), state(300));
  });

  it("H12 a transfer that fills the disk gives its space back", async () => {
    const large = await transferOf(2000, snapshotMeta(5, 1));
    const small = await transferOf(500, snapshotMeta(9, 2));
    const disk = makeDisk({ capacityBytes: 1000 });
    const store = await open(disk);
    const receiveAll = async (chunks: readonly SnapshotChunk[]): Promise<void> => {
      for (const chunk of chunks) await store.receive(chunk);
    };

    await assert.rejects(receiveAll(large.chunks), hasCode("no-space"));
    assert.deepEqual(await disk.list(), []);

    await receiveAll(small.chunks);
    assert.equal(await store.check(small.meta), true);
    await store.install(small.meta);
    assert.deepEqual(store.newest(), small.meta);
  });

  it("E16 any flipped bit is found before the snapshot is installed", async () => {
    const { chunks, meta } = await transferOf(80);
    let cases = 0;
    for (const [at, chunk] of chunks.entries()) {
      for (let byte = 0; byte < chunk.data.length; byte += 1) {
        const store = await open(makeDisk());
        const data = chunk.data.slice();
        data[byte] = (data[byte] ?? 0) ^ (1 << (byte % 8));
        for (const [other, good] of chunks.entries()) {
          await store.receive(other === at ? { ...good, data } : good);
        }

        assert.equal(await store.check(meta), false, `chunk ${at} byte ${byte}`);
        await assert.rejects(store.install(meta), InvariantError);
        cases += 1;
      }
    }

    assert.ok(cases > 100, `${cases} cases`);
  });

  it("a snapshot that is incomplete, or another than the expected one, fails the check", async () => {
    const { chunks, meta } = await transferOf(200);
    const store = await open(makeDisk());
    assert.equal(await store.check(meta), false);
    for (const chunk of chunks.slice(0, -1)) await store.receive(chunk);
    assert.equal(await store.check(meta), false);
    const wrong = snapshotMeta(meta.index, meta.term + 1);
    for (const chunk of chunks) await store.receive({ ...chunk, snapshot: wrong });
    assert.equal(await store.check(wrong), false);
    assert.equal(await store.check(meta), false);
  });

  it("D12 E7 a snapshot of another cluster fails the check", async () => {
    const { chunks, meta } = await transferOf(200);
    const other = { clusterId: 99, nodeId: 3 };
    const store = await openSnapshots(makeDisk(), { identity: other, chunkBytes: CHUNK_BYTES });
    for (const chunk of chunks) await store.receive(chunk);
    assert.equal(await store.check(meta), false);
  });

  it("a chunk that doesn't follow the one before is a broken invariant", async () => {
    const { chunks } = await transferOf(200);
    const store = await open(makeDisk());
    await assert.rejects(store.receive(chunkAt(chunks, 1)), InvariantError);
    await store.receive(chunkAt(chunks, 0));
    await assert.rejects(store.receive(chunkAt(chunks, 2)), InvariantError);
    const other = { ...chunkAt(chunks, 1), snapshot: snapshotMeta(999, 9) };
    await assert.rejects(store.receive(other), InvariantError);
  });

  it("a snapshot that is gone or unreadable returns no chunk", async () => {
    let failing = false;
    const disk = makeDisk({
      onOperation: (_count, operation) => (failing && operation === "read" ? "io" : undefined),
    });
    const store = await open(disk);
    for (const index of [1, 2, 3]) await store.save(snapshotMeta(index, 1), [state(50)]);
    assert.equal(await store.chunk(1, 0), undefined);
    assert.equal((await store.chunk(3, 0))?.data.length, CHUNK_BYTES);
    failing = true;
    assert.equal(await store.chunk(3, 0), undefined);
  });

  it("the next start removes a transfer that close() interrupted", async () => {
    const { chunks } = await transferOf(200);
    const disk = makeDisk();
    const store = await open(disk);
    await store.receive(chunkAt(chunks, 0));
    await store.close();
    await store.close();
    assert.equal((await open(disk)).newest(), undefined);
    assert.deepEqual(await disk.list(), []);
  });
});

describe("openSnapshots", () => {
  it("E16 if any bit of the newest snapshot has flipped, the older one is used and the damage reported", async () => {
    const { disk, newest } = await twoSaved();
    const length = disk.bytesOf(newest).length;
    let cases = 0;
    for (let offset = 0; offset < length; offset += 1) {
      const copy = disk.kill();
      copy.flipBit(newest, offset, offset % 8);

      const store = await open(copy);
      assert.equal(store.newest()?.index, 10, `offset ${offset}`);
      assert.equal(store.damaged[0]?.name, newest);
      const { error } = store.damaged[0] ?? {};
      assert.ok(error instanceof SnapshotDamagedError || error instanceof StoreVersionError);
      assert.deepEqual(await collect(store.stream(10)), state(60));
      cases += 1;
    }

    assert.ok(cases > 80, `${cases} cases`);
  });

  it("if the newest snapshot is cut short, too long or unreadable, the older one is used", async () => {
    const { disk, newest } = await twoSaved();
    for (let size = 0; size < disk.bytesOf(newest).length; size += 1) {
      const copy = disk.kill();
      await (await copy.open(newest)).truncate(size);
      assert.equal((await open(copy)).newest()?.index, 10, `cut to ${size}`);
    }

    const longer = disk.kill();
    (await longer.open(newest)).write(longer.bytesOf(newest).length, Uint8Array.of(0));
    assert.equal((await open(longer)).newest()?.index, 10);

    const unreadable = disk.kill({
      onOperation: (_count, operation, name) =>
        operation === "read" && name === newest ? "io" : undefined,
    });
    const store = await open(unreadable);
    assert.equal(store.newest()?.index, 10);
    assert.equal(store.damaged.length, 1);
  });

  it("H14 a damaged file is set aside once there is a newer good one, and never removed", async () => {
    const { disk, newest } = await twoSaved();
    disk.flipBit(newest, 60, 1);
    const bytes = disk.bytesOf(newest);
    const store = await open(disk);
    assert.ok((await disk.list()).includes(newest));
    await store.save(snapshotMeta(30, 2), [state(1)]);
    assert.ok(!(await disk.list()).includes(newest));
    assert.deepEqual(disk.bytesOf(`${newest}.damaged`), bytes);

    const again = await open(disk.kill());
    assert.deepEqual(again.damaged, [], "it is reported once");
    for (const index of [50, 60]) await again.save(snapshotMeta(index, 2), [state(1)]);
    assert.deepEqual(disk.bytesOf(`${newest}.damaged`), bytes);
  });

  it("H14 a good snapshot with the index of a damaged one doesn't overwrite it", async () => {
    const { disk, newest } = await twoSaved();
    disk.flipBit(newest, 60, 1);
    const bytes = disk.bytesOf(newest);
    const store = await open(disk);
    await store.save(snapshotMeta(20, 2), [state(1)]);
    assert.deepEqual(disk.bytesOf(`${newest}.damaged`), bytes);
    for (const index of [30, 40]) await store.save(snapshotMeta(index, 2), [state(1)]);
    assert.ok(!(await disk.list()).includes(newest), "the good one is removed as usual");
    assert.deepEqual(disk.bytesOf(`${newest}.damaged`), bytes);
  });

  it("reading a damaged snapshot ends in SnapshotDamagedError", async () => {
    const { disk, store, newest } = await twoSaved();
    disk.flipBit(newest, disk.bytesOf(newest).length - 1, 0);
    await assert.rejects(collect(store.stream(20)), SnapshotDamagedError);
  });

  it("the snapshots of another cluster are refused", async () => {
    const { disk } = await twoSaved();
    const options = { identity: { clusterId: 8, nodeId: 3 }, chunkBytes: CHUNK_BYTES };
    await assert.rejects(openSnapshots(disk, options), StoreIdentityError);
  });

  it("a snapshot under the name of another one is not used", async () => {
    const { disk, newest } = await twoSaved();
    await disk.rename(newest, "snapshot-00000000000000ff.snap");
    assert.equal((await open(disk)).newest()?.index, 10);
  });
});

function chunkAt(chunks: readonly SnapshotChunk[], at: number): SnapshotChunk {
  const chunk = chunks[at];
  assert.ok(chunk !== undefined);
  return chunk;
}

async function twoSaved(): Promise<{ disk: SimDisk; store: SnapshotStore; newest: string }> {
  const disk = makeDisk();
  const store = await open(disk);
  await store.save(snapshotMeta(10, 1), [state(60)]);
  await store.save(snapshotMeta(20, 2), [state(60)]);
  return { disk, store, newest: "snapshot-0000000000000014.snap" };
}

function hasCode(code: string): (error: unknown) => boolean {
  return (error) => error instanceof DiskError && error.code === code;
}
