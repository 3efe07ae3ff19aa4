/** Checkpoints and their packs: as one image, with damage, and with a crash at every operation. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { SnapshotChunk } from "@holdfast/raft";
import {
  openSnapshots,
  type Pack,
  type Piece,
  packIdOf,
  packName,
  readImage,
  type SnapshotStore,
} from "@holdfast/replica";
import { IDENTITY } from "@holdfast/testkit";
import type { SimDisk } from "@holdfast/virtual";
import { allOutcomes, crashingDisk, failingDisk, fewOutcomes, makeDisk } from "./crashes.ts";
import { CHUNK_BYTES, collect, state, transferOf } from "./snapshot-scenes.ts";
import { snapshotMeta } from "./writes.ts";

/** Each part is a length: of a pack if it is above 9. A pack's length is its name in this test. */
const STEPS: readonly (readonly [index: number, parts: readonly number[]])[] = [
  [10, [9]],
  // The conversion, a checkpoint, and two cleanings.
  [20, [3, 40, 1, 50, 2]],
  [30, [3, 40, 1, 50, 1, 20, 2]],
  [40, [3, 30, 1, 20, 2]],
  [50, [3, 30, 1, 25, 2]],
  // It is received, and then converted again.
  [60, [8]],
  [70, [3, 45, 2]],
  // These two are received with their packs apart, and share one of them.
  [80, [3, 35, 1, 55, 2]],
  [90, [3, 55, 1, 60, 2]],
];
/** The ids of the sender's packs begin here. */
const FIRST_FOREIGN_ID = 1000;

function open(disk: SimDisk, firstId = 1) {
  // The same id each time, as from a poor source of randomness.
  const id = firstId + Math.max(0, ...disk.names().map((name) => packIdOf(name) ?? 0));
  const packOwner = { newId: () => id, allowFormat: async () => {}, allowPacks: async () => {} };
  return openSnapshots(disk, { identity: IDENTITY, chunkBytes: CHUNK_BYTES, packOwner });
}

function payloadOf(index: number) {
  const [, parts = []] = STEPS.find(([at]) => at === index) ?? [];
  return Uint8Array.from(parts.flatMap((length) => [...state(length)]));
}

async function* piecesOf(
  { packs }: SnapshotStore,
  parts: readonly number[],
): AsyncGenerator<Piece> {
  for (const length of parts) {
    const known = packs.all.find((pack) => pack.length === length);
    if (length <= 9) yield state(length);
    else yield known && packs.use(known) ? known : await packs.write(() => [state(length)]);
  }
}

/** What a peer sends that has saved the steps from 80 to `last`, and announces its packs. */
async function announcedChunks(last: number, firstId = FIRST_FOREIGN_ID) {
  const sender = await open(makeDisk(), firstId);
  for (const [index, parts] of STEPS.filter(([index]) => index >= 80 && index <= last))
    await sender.save(snapshotMeta(index, 1), piecesOf(sender, parts));
  const chunks: SnapshotChunk[] = [];
  for (let offset = 0; chunks.at(-1)?.done !== true; ) {
    const chunk = await sender.chunk(last, offset, true);
    assert.ok(chunk !== undefined);
    chunks.push({ from: 2, snapshot: snapshotMeta(last, 1), offset, ...chunk });
    offset += chunk.data.length;
  }
  return chunks;
}

const RECEIVED = new Map([
  [60, (await transferOf(8, snapshotMeta(60, 1))).chunks],
  [80, await announcedChunks(80)],
  [90, await announcedChunks(90)],
]);

async function take(
  store: SnapshotStore,
  [index, parts]: (typeof STEPS)[number],
  chunks = RECEIVED.get(index),
) {
  const meta = snapshotMeta(index, 1);
  if (chunks === undefined) return await store.save(meta, piecesOf(store, parts));
  for (const chunk of chunks) await store.receive(chunk);
  assert.ok(await store.check(meta));
  await store.install(meta);
}

async function storeUpTo(index: number, disk = makeDisk()) {
  const store = await open(disk);
  for (const step of STEPS) if (step[0] <= index) await take(store, step);
  return { store, disk };
}

/** Resolves with the number of steps that were reported as done. */
async function run(disk: SimDisk) {
  let done = 0;
  try {
    const store = await open(disk);
    for (const step of STEPS) await take(store, step).then(() => done++);
  } catch {
    // The caller checks what was reported before the failure.
  }
  return done;
}

function packsOn(disk: SimDisk) {
  const names = disk.names().filter((name) => packIdOf(name) !== undefined);
  return names.map((name) => disk.bytesOf(name).length).sort();
}

async function inspect(left: SimDisk, done: number, context: string) {
  const store = await open(left);
  const place = STEPS.findIndex(([index]) => index === store.newest()?.index) + 1;
  assert.ok(place === done || place === done + 1, `${context}: ${place} after ${done}`);
  assert.deepEqual(store.damaged, [], context);
  assert.equal(store.stored.length, Math.min(place, 2), context);
  for (const { meta } of store.stored) {
    assert.deepEqual(await collect(store.stream(meta.index)), payloadOf(meta.index), context);
  }
  const listed = STEPS.slice(Math.max(0, place - 2), place).flatMap(([, parts]) => parts);
  assert.deepEqual(packsOn(left), [...new Set(listed.filter((one) => one > 9))].sort(), context);
}

test("packs-1, packs-2 a crash at any operation leaves the last two snapshots whole, and no other pack", async () => {
  let cases = 0;
  for (let crashAt = 1; ; crashAt++) {
    const disk = crashingDisk(crashAt);
    const done = await run(disk);
    if (disk.operations < crashAt) break;
    for (const left of allOutcomes(disk, `${crashAt}`, 6)) {
      await inspect(left, done, `crash at ${crashAt}`);
      cases++;
    }
  }
  assert.ok(cases > 1000, `only ${cases} crashes`);
});

test("packs-1, packs-2 so does a failure of any operation", async () => {
  for (const code of ["io", "no-space"] as const) {
    for (let failAt = 1; ; failAt++) {
      const disk = failingDisk(
        failAt,
        () => true,
        () => code,
      );
      const done = await run(disk);
      if (disk.operations < failAt) break;
      for (const left of fewOutcomes(disk, `${code}/${failAt}`, 3)) {
        await inspect(left, done, `${code} at ${failAt}`);
      }
    }
  }
});

test("a checkpoint that fails takes its new packs with it, and the next one succeeds", async () => {
  const { store, disk } = await storeUpTo(20);
  async function* failing() {
    yield* piecesOf(store, [3, 40, 1, 20]);
    throw new Error("full");
  }
  await assert.rejects(store.save(snapshotMeta(25, 1), failing()), /full/);
  assert.deepEqual(packsOn(disk), [40, 50]);
  await take(store, [30, [3, 40, 1, 50, 1, 20, 2]]);
  await inspect(disk.crash({ keep: "none" }), 3, "afterwards");
});

test("space-4 a checkpoint that doesn't fit counts its new packs, and leaves none of them", async () => {
  const { store, disk } = await storeUpTo(20);
  const full = disk.faults.fill(disk.usedBytes() + 900_000);
  const parts = [3, 40, 800_000, 700_000, 600_000, 2];
  await assert.rejects(take(store, [30, parts]), { code: "no-space", message: /needs 3 MB/ });
  assert.deepEqual(packsOn(disk), [40, 50]);
  assert.equal(store.packs.all.length, 2);
  full.lift();
  await take(store, [30, [3, 40, 1, 50, 1, 20, 2]]);
  await inspect(disk.crash({ keep: "none" }), 3, "afterwards");
});

test("older peers and backups get one plain snapshot, whose packs stay while it is held", async () => {
  const { store, disk } = await storeUpTo(20);
  const held = store.holdNewest();
  for (const step of STEPS.slice(2, 5)) await take(store, step);
  const image = await collect(held.file());
  const header = readImage("image", image, IDENTITY);
  assert.deepEqual([header, image.subarray(header.end)], [await held.header(), payloadOf(20)]);
  assert.deepEqual([header.hasPacks, image.length], [undefined, store.bytesOf(20)]);
  held.release();
  await store.dropOld();
  assert.deepEqual(packsOn(disk), [20, 25, 30]);
});

test("packs-2 a start removes no pack while a checkpoint is damaged", async () => {
  const { store, disk } = await storeUpTo(40);
  disk.flipBit(store.stored[1]?.name ?? "", 20, 0);
  assert.equal((await open(disk)).newest()?.index, 30);
  assert.deepEqual(packsOn(disk), [20, 30, 40, 50]);
});

test("packs-4 a damaged or missing pack makes all checkpoints with it unusable", async () => {
  for (const harm of ["flip", "remove"]) {
    const { store, disk } = await storeUpTo(30);
    const name = packName(store.packs.all[0]?.id ?? 0);
    if (harm === "flip") disk.flipBit(name, 5, 0);
    else await disk.remove(name);
    const { stored, damaged } = await open(disk);
    assert.deepEqual([stored.length, damaged.length], [0, 2]);
    assert.match(damaged[0]?.error.message ?? "", new RegExp(`${name} is damaged`));
  }
});

test("packs-4 a pack that is found damaged is written again, and kept under another name", async () => {
  const { store, disk } = await storeUpTo(20);
  const pack = store.packs.all[0] as Pack;
  async function* overtaken() {
    yield* piecesOf(store, [3, 40]);
    store.markPackDamaged(pack, new Error("rot"));
  }
  await assert.rejects(store.save(snapshotMeta(25, 1), overtaken()), /is damaged/);
  assert.equal(store.newest()?.index, 10);
  await take(store, [30, [3, 40, 1, 50, 1, 20, 2]]);
  assert.deepEqual(await collect(store.stream(30)), payloadOf(30));
  assert.deepEqual([packsOn(disk), disk.has(`${packName(pack.id)}.damaged`)], [[20, 40, 50], true]);
});

test("packs-4 a checkpoint doesn't list a pack that was removed while the node runs", async () => {
  const { store, disk } = await storeUpTo(20);
  await disk.remove(packName(store.packs.all[0]?.id ?? 0));

  await take(store, [30, [3, 40, 1, 50, 1, 20, 2]]);

  assert.match(store.damaged[0]?.error.message ?? "", /the file is missing/);
  assert.deepEqual(await collect((await open(disk)).stream(30)), payloadOf(30));
});

test("packs-7 a transfer may be cut into chunks anywhere, and a chunk may be repeated", async () => {
  const chunks = (RECEIVED.get(80) ?? []).flatMap((chunk) =>
    Array.from(chunk.data, (byte, at) => {
      return { ...chunk, offset: chunk.offset + at, data: Uint8Array.of(byte) };
    }),
  );
  const { store, disk } = await storeUpTo(70);

  await take(store, [80, []], [...chunks.slice(0, 70), ...chunks.flatMap((one) => [one, one])]);

  await inspect(disk.crash({ keep: "none" }), 8, "afterwards");
});

test("packs-7 a transfer with any wrong or missing byte fails its check, and leaves no file", async () => {
  const { store, disk } = await storeUpTo(20);
  const names = disk.names();
  const [first, ...rest] = RECEIVED.get(80) ?? [];
  assert.ok(first !== undefined);
  const whole = Uint8Array.from([first, ...rest].flatMap(({ data }) => [...data]));
  // The table repeats its length near its end, and a higher one there does no harm.
  const repeatedAt = new DataView(whole.buffer).getUint32(4, true);
  for (let at = 0; at < whole.length; at++) {
    const isChecked = at < repeatedAt || at >= repeatedAt + 4;
    const flipped = isChecked ? [whole.with(at, (whole[at] ?? 0) ^ 1)] : [];
    for (const data of [...flipped, whole.subarray(0, at)]) {
      await store.receive({ ...first, data });
      assert.equal(await store.check(first.snapshot), false, `byte ${at}`);
    }
  }
  await store.dropIncoming();
  assert.deepEqual(disk.names(), names);
});

test("packs-7 a snapshot stays one file if the id of one of its packs is taken", async () => {
  const { store, disk } = await storeUpTo(20);

  await take(store, [80, []], await announcedChunks(80, 1));

  assert.deepEqual(packsOn(disk), [40, 50]);
  for (const index of [20, 80])
    assert.deepEqual(await collect(store.stream(index)), payloadOf(index));
});

test("packs-7 a received pack replaces a copy whose damage nobody has noticed", async () => {
  const { store, disk } = await storeUpTo(80);
  const shared = store.packs.all.find(({ length }) => length === 55);
  const file = await disk.open(packName(shared?.id ?? 0));
  file.write(7, Uint8Array.of(0));
  await file.close();

  await take(store, [90, []]);

  await inspect(disk.crash({ keep: "none" }), 9, "afterwards");
});
