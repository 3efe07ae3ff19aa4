/** The conditions under which snapshots and packs are removed, set aside or overwritten. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { DiskError, openSnapshots, type Piece, packIdOf, packName } from "@holdfast/replica";
import { IDENTITY } from "@holdfast/testkit";
import type { SimDisk } from "@holdfast/virtual";
import { Housekeeper, type HousekeeperOptions } from "../src/housekeeping/housekeeper.ts";
import { snapshotName } from "../src/store/snapshots/file-names.ts";
import { makeDisk } from "./crashes.ts";
import { CHUNK_BYTES, collect, state, transferOf } from "./snapshot-scenes.ts";
import { snapshotMeta } from "./writes.ts";

const PACK_ID = 1;

function open(disk: SimDisk, kept = 2) {
  const packOwner = {
    newId: () => PACK_ID,
    allowFormat: async () => {},
    allowPacks: async () => {},
  };
  return openSnapshots(disk, { identity: IDENTITY, chunkBytes: CHUNK_BYTES, packOwner, kept });
}

async function storeWith(...indexes: readonly number[]) {
  const disk = makeDisk();
  const store = await open(disk, Math.max(2, indexes.length));
  for (const index of indexes) await store.save(snapshotMeta(index, 1), [state(index)]);
  const storedAt = (index: number) =>
    store.stored.find(({ meta }) => meta.index === index) ?? assert.fail();
  return { disk, store, storedAt };
}

/** Runs `work` in place of the next sync of the directory. */
function duringNextSync(t: TestContext, disk: SimDisk, work: () => Promise<unknown>): void {
  const sync = t.mock.method(disk, "syncDirectory", async () => {
    sync.mock.restore();
    await work();
  });
}

test("packs-2 a start that finds no snapshot removes no pack", async () => {
  const { disk, store } = await storeWith();
  async function* pieces(): AsyncGenerator<Piece> {
    yield await store.packs.write(() => [state(40)]);
  }
  await store.save(snapshotMeta(10, 1), pieces());
  await disk.remove(snapshotName(10));

  await open(disk);

  assert.deepEqual(disk.names(), [packName(PACK_ID)]);
});

test("packs-2 the packs of a checkpoint that is being saved are neither removed nor overwritten", async () => {
  const { disk, store } = await storeWith(10);
  async function* pieces(): AsyncGenerator<Piece> {
    const packs = await Promise.all([40, 50].map((size) => store.packs.write(() => [state(size)])));
    await store.dropOld();
    yield* packs;
  }
  await store.save(snapshotMeta(20, 1), pieces());
  assert.deepEqual(await collect(store.stream(20)), Uint8Array.of(...state(40), ...state(50)));
  assert.equal(disk.names().filter((name) => packIdOf(name) !== undefined).length, 2);
});

test("packs-2 a new pack stays if it gets the name of one that is about to be removed", async (t) => {
  const { disk, store } = await storeWith(10);
  async function* pieces(): AsyncGenerator<Piece> {
    const packs = [await store.packs.write(() => [state(40)])];
    await disk.create(packName(PACK_ID + 1));
    duringNextSync(t, disk, async () => packs.push(await store.packs.write(() => [state(50)])));
    await store.dropOld();
    yield* packs;
  }
  await store.save(snapshotMeta(20, 1), pieces());
  assert.deepEqual(await collect(store.stream(20)), Uint8Array.of(...state(40), ...state(50)));
});

test("H14 a damaged snapshot keeps its name until a newer one is saved, and is never removed", async () => {
  const { disk } = await storeWith(10, 20, 30, 50);
  for (const name of [10, 50].map(snapshotName)) {
    disk.flipBit(name, disk.bytesOf(name).length - 1, 0);
  }

  const store = await open(disk);
  await store.save(snapshotMeta(40, 1), [state(40)]);

  const names = [`${snapshotName(10)}.damaged`, ...[30, 40, 50].map(snapshotName)];
  assert.deepEqual(disk.names(), names);
});

test("a snapshot that only couldn't be read keeps its name until it is replaced", async () => {
  const { disk, store, storedAt } = await storeWith(10);
  store.markDamaged(storedAt(10), new DiskError("io", "EIO"));
  await store.save(snapshotMeta(10, 1), [state(10)]);
  assert.deepEqual(disk.names(), [snapshotName(10)]);
});

test("packs-6 so does a checkpoint with a damaged pack, which a start may still be able to use", async () => {
  const { disk, store, storedAt } = await storeWith();
  async function* pieces(): AsyncGenerator<Piece> {
    yield await store.packs.write(() => [state(40)]);
  }
  await store.save(snapshotMeta(10, 1), pieces());
  store.markDamaged(storedAt(10), new Error("checksum"));
  await store.save(snapshotMeta(10, 1), [state(10)]);
  assert.equal(disk.has(`${snapshotName(10)}.damaged`), false);
});

test("space-1, space-2 an older snapshot stays if the one that made it needless is damaged", async () => {
  for (const reason of ["the disk is full", "the log follows the newer one"]) {
    const { disk, store, storedAt } = await storeWith(10, 20);
    if (reason === "the disk is full") store.giveUpBefore(20);
    else store.logStart = () => 20;
    store.markDamaged(storedAt(20), new Error("checksum"));
    await store.dropOld();
    assert.deepEqual(disk.names(), [10, 20].map(snapshotName), reason);
  }
});

test("an old snapshot isn't removed between its rename and the sync of its name", async (t) => {
  const { disk, store } = await storeWith(20, 30);
  store.isSending = (index) => index === 10;
  duringNextSync(t, disk, () => store.dropOld());
  await store.save(snapshotMeta(10, 1), [state(10)]);
  assert.deepEqual(await collect(store.stream(10)), state(10));
});

test("E12 E17 a checked snapshot outlasts its repeated first chunk, and the end of another", async () => {
  const { store } = await storeWith();
  const one = await transferOf(200, snapshotMeta(10, 1));
  const other = await transferOf(200, snapshotMeta(20, 1));
  for (const { chunks, meta } of [one, other]) {
    for (const chunk of chunks) await store.receive(chunk);
    assert.ok(await store.check(meta));
  }

  await store.receive(one.chunks[0] ?? assert.fail());
  await store.discard(other.meta);
  await store.install(one.meta);

  assert.deepEqual(await collect(store.stream(10)), state(200));
});

test("space-2 the log is no longer cut up to a verified snapshot once that is found damaged", async () => {
  const { store: snapshots, storedAt } = await storeWith(10);
  let coveredTo: (() => number) | undefined;
  const seen: unknown[] = [];
  let stopped: Promise<void> | undefined;
  await new Promise<void>((resolve) => {
    const wal = {
      isFull: true,
      start: { index: 0 },
      economize: (covered: typeof coveredTo) => (coveredTo = covered),
      async trim() {
        seen.push(coveredTo?.());
        snapshots.markDamaged(storedAt(10), new Error("checksum"));
        seen.push(coveredTo?.());
        stopped = housekeeper.stop();
        resolve();
      },
    };
    const core = { raft: { config: { electionTimeoutMs: 1 }, role: {} }, now: () => 0 };
    const parts = { core, store: { snapshots, wal }, chunks: { dropAbandoned() {} }, local: {} };
    const housekeeper = new Housekeeper({
      ...parts,
      reserve: { check() {} },
    } as unknown as HousekeeperOptions);
    housekeeper.check();
  });
  await stopped;
  assert.deepEqual(seen, [10, 0]);
});
