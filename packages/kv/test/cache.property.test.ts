/** A store whose values leave memory answers like one that has them all. */

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type Command,
  encodeCommand,
  StoreMachine,
  UnreadableValue,
  type Watch,
  type WatchEvent,
} from "@holdfast/kv";
import { crc32 } from "@holdfast/testkit";
import fc from "fast-check";
import type { PackFile, PackSource } from "../src/packs/pack-files.ts";
import { compact, contentOf, Files, put, streamOf } from "./pack-scene.ts";
import { commandsOf, REQUEST, SCRIPT, WATCH } from "./random-requests.ts";

const ALL = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
const keyOf = (nth: number) => Buffer.from(`key ${nth}`);

/** Like a replica, it removes each pack that is neither listed nor kept. */
class Source extends Files implements PackSource {
  areSkipped = false;
  readBytes = 0;
  /** Each read waits for this. */
  delay: Promise<unknown> = Promise.resolve();
  /** Gets the bytes of each read, and may change them. */
  spoil = (bytes: Uint8Array): Uint8Array => bytes;
  readonly kept = new Set<PackFile>();

  keep(file: PackFile) {
    const own = { ...file };
    this.kept.add(own);
    return () => void this.kept.delete(own);
  }

  async read({ id }: PackFile, position: number, length: number) {
    await this.delay;
    const pack = this.packs.get(id) ?? assert.fail("the pack is gone");
    const bytes = Uint8Array.from(pack.subarray(position, position + length));
    this.readBytes += bytes.length;
    return this.spoil(bytes);
  }

  reportDamage() {}
  async adopt() {}
  async verifyAtNextStart() {}

  override async save(machine: StoreMachine, between = () => {}, isDurable = true) {
    const before = this.listed;
    const image = await super.save(machine, between, isDurable);
    if (!isDurable) this.listed = before;
    const needed = new Set([...this.listed, ...this.kept].map(({ id }) => id));
    for (const id of this.packs.keys()) if (!needed.has(id)) this.packs.delete(id);
    return image;
  }
}

function cached(source: Source, bytesMax: number, inlineBytesMax?: number, others = {}) {
  const packing = {
    thresholdBytes: 0,
    packBytes: inlineBytesMax === 0 ? 200 : 1e6,
    inlineBytesMax,
  };
  const machine = new StoreMachine({
    slabBytes: inlineBytesMax === 0 ? 512 : 1 << 16,
    pause: async () => {},
    lagBytesMax: () => Number.POSITIVE_INFINITY,
    responseBytesMax: () => 6 << 20,
    packing: { ...packing, crc32, isAllowed: () => true },
    caching: {
      bytesMax,
      now: () => 0,
      haveAllAnswered: true,
      askOthers: async function* () {},
      waitForRetry: async (attempts) => attempts < 50,
      mayLoseResponse: () => false,
      ...others,
    },
  });
  machine.packUser?.attach(source);
  return machine;
}

function apply(machine: StoreMachine, command: Command, time = 0) {
  return machine.apply(encodeCommand(command), { time });
}

async function eventsOf(watch: Watch) {
  const events: WatchEvent[] = [];
  for (;;) {
    const batch = watch.read();
    if ("error" in batch) return [...events, batch];
    events.push(...batch.events);
    await batch.arrival;
    if (!batch.hasMore) return events;
  }
}

async function wholeOf(machine: StoreMachine) {
  const chunks: Uint8Array[] = [];
  for await (const chunk of machine.snapshotFromDisk(() => {})) chunks.push(chunk);
  return [await contentOf(chunks), await machine.hash(), await machine.hashChecksums()];
}

test("cache-4 no response, event, snapshot or hash depends on which values are in memory", async () => {
  const event = fc.constantFrom("none", "save", "save", "fail", "read", "watch");
  const events = fc.array(event, { minLength: 7, maxLength: 30 });
  const reads = fc.array(REQUEST, { minLength: 9, maxLength: 9 });
  let readBytes = 0;
  await fc.assert(
    fc.asyncProperty(
      SCRIPT,
      events,
      reads,
      WATCH,
      fc.nat(3),
      async (script, drawn, asked, watched, size) => {
        const source = new Source();
        const [machine, plain] = [cached(source, size, 0), cached(new Source(), 0)];
        const watches = [machine, plain].map(({ store }) => store.watch(watched, () => {}));
        for (const [nth, { command, timeMs }] of commandsOf(script).entries()) {
          assert.deepEqual(
            await apply(machine, command, timeMs),
            await apply(plain, command, timeMs),
          );
          const kind = drawn[nth % drawn.length];
          if (kind === "save" || kind === "fail")
            await source.save(machine, () => {}, kind === "save");
          if (kind === "watch")
            assert.deepEqual(...((await Promise.all(watches.map(eventsOf))) as [[], []]));
          for (const one of kind === "read" ? asked : []) {
            if (one.kind !== "range") continue;
            assert.deepEqual(await machine.store.reads.range(one), plain.store.range(one));
          }
        }
        const expected = await wholeOf(plain);
        assert.deepEqual(await wholeOf(machine), expected);
        const image = await source.save(machine);
        for (const areSkipped of [true, false]) {
          const opened = cached(Object.assign(source, { areSkipped }), size, 0);
          await opened.restore(streamOf(image));
          assert.deepEqual(await wholeOf(opened), expected);
        }
        readBytes += source.readBytes;
      },
    ),
    { numRuns: 80, seed: 52 },
  );
  assert.ok(readBytes > 10_000, `only ${readBytes} bytes were read from packs`);
});

test("current values leave memory only above the cache, and the history before them", async () => {
  const source = new Source();
  const machine = cached(source, 100_000);
  const { store } = machine;
  for (let nth = 0; nth < 300; nth++) put(store, nth % 100, 1000);
  await source.save(machine, () => {}, false);
  assert.equal(store.sizes.onDiskBytes, 0, "cache-1 not before the checkpoint is durable");

  await source.save(machine);
  assert.equal(store.sizes.onDiskBytes, 200_000);
  assert.equal(store.reads.range(ALL) instanceof Promise, false);
  for (let nth = 100; nth < 130; nth++) put(store, nth, 1000);
  await source.save(machine);

  assert.equal(store.sizes.onDiskBytes, 230_000);
  const waits = [0, 29, 30, 129].map(
    (nth) => store.reads.range({ key: keyOf(nth) }) instanceof Promise,
  );
  assert.deepEqual(waits, [true, true, false, false], "the oldest go first");
});

test("current values come back into memory once they fit the cache again", async () => {
  const source = new Source();
  const machine = cached(source, 100_000);
  const { store } = machine;
  const waits = () => store.reads.range(ALL) instanceof Promise;
  for (let round = 0; round < 2; round++) {
    for (let nth = round * 100; nth < 130; nth++) put(store, nth, 1000);
    await source.save(machine);
    assert.equal(store.reads.range({ key: keyOf(0) }) instanceof Promise, true);
    for (let nth = 100; nth < 130; nth++) put(store, nth, 1);

    await source.save(machine);

    assert.equal(waits(), false);
  }
});

test("cache-4 keys that are sorted by values of any size are the same as from memory", async () => {
  const source = new Source();
  const [machine, plain] = [cached(source, 0), cached(new Source(), 0)];
  for (let nth = 0; nth < 40; nth++) {
    // Some are equal, and the others differ only in their last byte.
    const value = new Uint8Array(300_000).fill((nth * 7) % 13, -1);
    for (const one of [machine, plain]) apply(one, { kind: "put", key: keyOf(nth), value });
  }
  await source.save(machine);

  for (const rest of [
    { keysOnly: true },
    { keysOnly: true, sortOrder: "descend", limit: 30 },
    { limit: 3 },
    {},
  ] as const) {
    const range = { kind: "range", ...ALL, sortTarget: "value", ...rest } as const;
    const txn: Command = { kind: "txn", success: [{ kind: "put", key: keyOf(99) }, range] };
    assert.deepEqual(await apply(machine, txn), await apply(plain, txn));
  }
});

test("cache-6 a start reads no values, except current ones that fit the cache", async () => {
  const source = new Source();
  const machine = cached(source, 0);
  for (let nth = 0; nth < 400; nth++) put(machine.store, nth % 40, 10_000);
  const image = await source.save(machine);
  source.areSkipped = true;
  const start = async (cacheBytes: number) => {
    const opened = cached(source, cacheBytes);
    source.readBytes = 0;
    await opened.restore(streamOf(image, 50_000));
    return [opened.store.sizes.onDiskBytes, Math.floor(source.readBytes / 200_000)];
  };

  assert.deepEqual(await start(399_000), [4_000_000, 0]);
  assert.deepEqual(await start(400_000), [3_600_000, 2]);
});

test("cache-2 a pack stays for a watch that lags, and no longer", async () => {
  const source = new Source();
  const machine = cached(source, 0);
  const { store } = machine;
  const watch = store.watch(ALL, () => {});
  put(store, 1, 1000);
  await source.save(machine);
  for (let nth = 0; nth < 2; nth++) put(store, 1, 5);
  compact(store);
  await source.save(machine);

  const [first] = await eventsOf(watch);

  assert.deepEqual(Object(first).kv.value, new Uint8Array(1000).fill(1));
  watch.close();
  while (!store.clean(100));
  assert.deepEqual([source.kept.size, store.sizes.onDiskBytes], [0, 0]);
});

test("cache-2 a pack stays for a read that waits for the disk", async () => {
  const source = new Source();
  const machine = cached(source, 0);
  const { store } = machine;
  put(store, 1, 1000);
  await source.save(machine);
  let goOn = () => {};
  source.delay = new Promise<void>((resolve) => {
    goOn = resolve;
  });
  const reading = store.reads.range({ key: keyOf(1) });
  for (let nth = 0; nth < 2; nth++) put(store, 1, 5);
  compact(store);
  while (!store.clean(100));
  await source.save(machine);

  goOn();

  assert.deepEqual(Object(await reading).kvs[0].value, new Uint8Array(1000).fill(1));
  assert.equal(source.kept.size, 0);
});

test("cache-2 the packs of a store that a snapshot has replaced stay while it is still read", async () => {
  const source = new Source();
  const machine = cached(source, 0);
  for (let nth = 0; nth < 3; nth++) put(machine.store, nth, 600_000);
  await source.save(machine);
  const expected = await machine.store.reads.range({ ...ALL, sortTarget: "value" });
  const gate = { open: () => {} };
  source.delay = new Promise<void>((open) => Object.assign(gate, { open }));
  const reading = machine.store.reads.range({ ...ALL, sortTarget: "value" });
  await machine.restore(streamOf(await new Files().save(cached(new Source(), 0))));
  await source.save(machine);

  gate.open();

  assert.deepEqual(await reading, expected);
  assert.equal(source.kept.size, 0);
});

test("reads for calls are refused while the disk is far behind, and upkeep goes before them", async () => {
  const source = new Source();
  let now = 0;
  const machine = cached(source, 0, undefined, { now: () => now });
  put(machine.store, 1, 1000);
  await source.save(machine);
  const gate = { open: () => {} };
  source.delay = new Promise<void>((open) => Object.assign(gate, { open }));
  const read = async () => await machine.store.reads.range({ key: keyOf(1) });
  let answers = 0;
  const reads = Array.from({ length: 200 }, () => read().then(() => answers++));
  const answersBeforeHash = machine.hash().then(() => answers);
  now = 6000;

  const refused = assert.rejects(read(), /too slow/);
  gate.open();

  await refused;
  assert.ok((await answersBeforeHash) < 50);
  await Promise.all([...reads, Promise.all(reads).then(read)]);
});

test("the values that may leave memory are counted right, also while a store gets its packs", async () => {
  const source = new Source();
  const machine = cached(source, 1e9);
  const { store } = machine;
  for (let nth = 0; nth < 9000; nth++) put(store, nth, 200);
  const saved = source.save(machine);
  for (let next = 0; next < 300; next++) await Promise.resolve(put(store, 9100 - 30 * next, 300));
  await saved;

  const { kvs } = Object(store.range(ALL)) as { kvs: { value: Uint8Array }[] };
  assert.equal(
    store.sizes.movableBytes,
    kvs.reduce((sum, { value }) => sum + value.length, 0),
  );
});

async function withDamagedValue(others: object) {
  const source = new Source();
  const machine = cached(source, 0, undefined, others);
  put(machine.store, 1, 1000);
  await source.save(machine);
  source.spoil = (bytes) => bytes.with(7, 99);
  return { source, machine, value: new Uint8Array(1000).fill(1) };
}

test("cache-3 a damaged value comes from another member, but only with the right checksum", async () => {
  const answers: unknown[][] = [[null], ["text"], [new Uint8Array(1000)]];
  const askOthers = async function* () {
    yield* answers;
  };
  const { machine, value } = await withDamagedValue({ askOthers });
  const read = async () => await machine.store.reads.range({ key: keyOf(1) });
  await assert.rejects(read(), UnreadableValue);

  answers.push([value]);

  assert.deepEqual(Object(await read()).kvs[0].value, value);
});

test("cache-5 a command that can't get a value waits, and in the end stops its member", async () => {
  const { machine, source, value } = await withDamagedValue({});
  const compare = (operand: Uint8Array): Command => ({
    kind: "txn",
    compare: [{ key: keyOf(1), target: "value", result: "equal", operand }],
  });
  assert.equal(
    Object(apply(machine, compare(value.with(0, 2)))).succeeded,
    false,
    "by the checksum",
  );
  let failures = 5;
  const { spoil } = source;
  source.spoil = (bytes) => (failures-- > 0 ? spoil(bytes) : bytes);
  assert.equal(Object(await apply(machine, compare(value))).succeeded, true);
  failures = Number.POSITIVE_INFINITY;
  const { revision } = machine.store;

  const copy = apply(machine, { kind: "put", key: keyOf(1), ignoreValue: true });

  await assert.rejects(Promise.resolve(copy), /Start this member again/);
  assert.equal(machine.store.revision, revision);
});

test("a checkpoint that would have to copy a lost value fails, and keeps its pack", async () => {
  const { machine, source } = await withDamagedValue({});
  source.has = () => false;
  await assert.rejects(source.save(machine), UnreadableValue);
  assert.equal(source.kept.size, 1);
  assert.equal(machine.store.reads.lost.length, 1);
  for (let nth = 0; nth < 2; nth++) put(machine.store, 1, 5);
  compact(machine.store);

  await source.save(machine);

  assert.deepEqual(machine.store.reads.lost, []);
});

test("a restore keeps a short history in memory, but none that is long or exceeds the cache", async () => {
  const restored = async (overwrites: number, bytesMax: number) => {
    const source = new Source();
    const [saved, machine] = [cached(source, 1e9), cached(source, bytesMax)];
    for (let nth = 0; nth < 200 + overwrites; nth++) put(saved.store, nth % 200, 100_000);
    await machine.restore(streamOf(await source.save(saved), 1 << 18));
    return { machine, source };
  };
  assert((await restored(60, 1e9)).machine.store.sizes.onDiskBytes > 3e6);
  assert((await restored(40, 21e6)).machine.store.sizes.onDiskBytes >= 3e6);
  const { machine, source } = await restored(40, 1e9);
  assert.equal(machine.store.sizes.onDiskBytes, 0);
  await source.save(machine);
  assert(machine.store.sizes.onDiskBytes > 1e6, "the next checkpoint evicts it");
});
