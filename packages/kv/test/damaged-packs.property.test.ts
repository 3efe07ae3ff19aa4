/** What the readers of packs make of damage: the same store, a named loss, or an error. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Command, KeyValue, Store, StoreMachine } from "@holdfast/kv";
import {
  DamagedStore,
  encodeCommand,
  IncompleteStore,
  patchedPacks,
  readContent,
  writeContent,
} from "@holdfast/kv";
import { bitsFromEnd, crc32 } from "@holdfast/testkit";
import fc from "fast-check";
import { compact, contentOf, Files, machineWith, put, streamOf } from "./pack-scene.ts";
import { commandsOf, SCRIPT } from "./random-requests.ts";

const TOOLS = { crc32, bitsFromEnd, pause: async () => {} };
const ALL = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
const SIZE = 4096;

const textOf = (bytes: Uint8Array) => Buffer.from(bytes).toString("latin1");
const keyOf = (nth: number) => Buffer.from(`key ${nth}`);
const contentIn = (image: Uint8Array) => readContent(streamOf(image, SIZE), TOOLS);

/** The image of a checkpoint, where its packs are, and what it must open to. */
async function saved(machine: StoreMachine, files = new Files()) {
  const image = await files.save(machine);
  const packs = files.listed.map(({ id, length }) => {
    return { at: image.indexOf(files.packs.get(id) as Buffer), length };
  });
  return { image, packs, expected: await contentOf(machine.store.snapshot()) };
}

async function opened(chunks: Iterable<Uint8Array>) {
  const machine = machineWith(SIZE);
  await machine.restore(streamOf(Buffer.concat([...chunks]), SIZE));
  return machine.store;
}

/** What a start makes of it; undefined if it refuses. */
async function started(image: Buffer) {
  const patched = Buffer.from(image);
  try {
    for await (const pack of patchedPacks(streamOf(image, SIZE), TOOLS)) {
      for (const { at, length, bytes } of pack.patches) {
        patched.fill(0, pack.at + at, pack.at + at + length).set(bytes, pack.at + at);
      }
    }
  } catch (error) {
    assert.match(String(error), /^Error: .*(damaged|too early|foreign)/);
    return undefined;
  }
  return await contentOf((await opened([patched])).snapshot());
}

/** What `recover` makes of it, with other snapshots and the commands that follow. */
async function salvaged(image: Buffer, others: Buffer[] = [], commands: Command[] = []) {
  const damaged = new DamagedStore(await contentIn(image), TOOLS);
  for (const other of [...others, ...others]) {
    const isWanted = damaged.isWanted.bind(damaged);
    const content = await readContent(streamOf(other, SIZE), { ...TOOLS, isWanted });
    damaged.takeRows(content);
    damaged.takeValues(content);
  }
  if (damaged.missing === 0) {
    return { store: await opened(writeContent(damaged.content, (one) => damaged.valueOf(one))) };
  }
  const incomplete = await IncompleteStore.open(damaged, TOOLS);
  const doubtful: Command[] = [];
  for (const command of commands) {
    if (incomplete.isDoubtful(command)) doubtful.push(command);
    await incomplete.machine.apply(encodeCommand(command), { time: 0 });
  }
  const { content, loss } = await incomplete.finish();
  const keys = loss.keys.map(textOf);
  return { store: await opened(writeContent(content)), loss: { ...loss, keys, doubtful } };
}

function keysIn(store: Store, revision = 0) {
  const found = store.range({ ...ALL, revision });
  assert.ok("kvs" in found);
  const show = (kv: KeyValue) => [kv.createRevision, kv.modRevision, kv.version, textOf(kv.value)];
  return new Map(found.kvs.map((kv) => [textOf(kv.key), show(kv).join()]));
}

function without(keys: Map<string, string>, dropped: readonly string[]) {
  return new Map([...keys].filter(([key]) => !dropped.includes(key)));
}

function remove(store: Store, from: number, to: number) {
  for (let nth = from; nth < to; nth++) store.apply({ kind: "delete-range", key: keyOf(nth) }, 0);
  put(store, -1, 1);
  compact(store);
}

/** One pack of four blocks with 512 small values each. The keys from `dead` on are gone. */
async function fourBlocks(...dead: [from: number, to: number]) {
  const [machine, files] = [machineWith(1 << 20), new Files()];
  for (let nth = 0; nth < 2048; nth++) put(machine.store, nth, 20);
  await files.save(machine);
  remove(machine.store, ...dead);
  const checkpoint = await saved(machine, files);
  const [pack] = checkpoint.packs;
  assert.ok(pack !== undefined && pack.length > 70_000, "the pack wasn't cleaned");
  const blocks = [pack.at];
  for (let at = pack.at; blocks.length <= 4; blocks.push(at)) {
    at += 4 + checkpoint.image.readUInt32LE(at);
  }
  return { ...checkpoint, machine, at: (block: number) => blocks[block] as number };
}

test("packs-6 one flipped bit costs nothing, unless it is in a large value that is needed", async () => {
  const [machine, files] = [machineWith(SIZE), new Files()];
  const { store } = machine;
  for (const [key, bytes] of [129, 5, 0, 140, 9, 300].entries()) put(store, key, bytes);
  await files.save(machine);
  remove(store, 0, 2);
  const { image, packs, expected } = await saved(machine, files);
  const lost = new Map<string, number>();
  for (const pack of packs) {
    for (let at = pack.at; at < pack.at + pack.length; at++) {
      // All bits of the length and the head, and one of each other byte.
      for (const bit of at < pack.at + 12 ? [0, 1, 2, 3, 4, 5, 6, 7] : [at % 8]) {
        const damaged = Buffer.from(image).fill((image[at] as number) ^ (1 << bit), at, at + 1);
        const content = await started(damaged);
        if (content !== undefined) {
          assert.deepEqual(content, expected);
          continue;
        }
        const { store: left, loss } = await salvaged(damaged);
        assert.deepEqual(keysIn(left), without(keysIn(store), loss?.keys ?? []));
        lost.set(`${loss?.keys}`, (lost.get(`${loss?.keys}`) ?? 0) + 1);
      }
    }
  }
  assert.deepEqual(Object.fromEntries(lost), { "key 3": 140, "key 5": 300 });
});

test("packs-6 a block that isn't needed may be destroyed, also at the end of its pack", async () => {
  const middle = await fourBlocks(512, 1024);
  for (const [from, to] of [
    [middle.at(1), middle.at(2)],
    [middle.at(1) + 700, middle.at(1) + 1212],
  ]) {
    assert.deepEqual(await started(Buffer.from(middle.image).fill(7, from, to)), middle.expected);
  }
  const beyond = Buffer.from(middle.image).fill(0, middle.at(1), middle.at(2) + 12);
  assert.equal(await started(beyond), undefined);

  const { image, at, expected } = await fourBlocks(1536, 2048);
  assert.deepEqual(await started(image.fill(0, at(3) + 100, at(4))), expected);
});

test("recovery-10 a bad sector costs the keys of its block, and brings no deleted key back", async () => {
  const { image, at, machine } = await fourBlocks(1100, 1200);

  const { store, loss } = await salvaged(image.fill(0, at(1) + 512, at(1) + 1024));

  const block = Array.from({ length: 512 }, (_, nth) => `key ${512 + nth}`);
  assert.deepEqual(keysIn(store), without(keysIn(machine.store), block));
  assert.equal(loss?.rows, 512);
  assert.ok(loss.keys.length > 490 && loss.keys.every((key) => block.includes(key)));
});

test("recovery-10 between two bad sectors, only rows that are certainly needed are taken", async () => {
  const whole = await fourBlocks(2000, 2048);
  const holed = await fourBlocks(600, 700);
  const counts: number[] = [];
  for (const { image, at } of [whole, holed]) {
    image.fill(0, at(0), at(0) + 512).fill(0, at(2), at(2) + 512);
    counts.push([...keysIn((await salvaged(image)).store).keys()].length);
  }
  // The second and the fourth block with the last put; then the second is in doubt.
  assert.deepEqual(counts, [512 + 464 + 1, 512 + 1]);
});

test("packs-4 sound blocks in the wrong place aren't taken for the right ones", async () => {
  const { image, at } = await fourBlocks(1024, 1536);
  const [third, fourth] = [image.subarray(at(2), at(3)), image.subarray(at(3), at(4))];
  assert.equal(third.length, fourth.length);
  for (const blocks of [
    [fourth, third],
    [third, third],
  ]) {
    const moved = Buffer.concat([image.subarray(0, at(2)), ...blocks, image.subarray(at(4))]);
    assert.equal(await started(moved), undefined);
    assert.equal(keysIn((await salvaged(moved)).store).has("key 1024"), false);
  }
});

test("recovery-10 a key whose newest row is lost doesn't come back with an older value", async () => {
  const [machine, files] = [machineWith(2000), new Files()];
  for (let nth = 0; nth < 30; nth++) put(machine.store, nth, 20);
  await files.save(machine);
  put(machine.store, 1, 20);
  machine.store.apply({ kind: "delete-range", key: keyOf(2) }, 0);
  const { image, packs } = await saved(machine, files);
  const { at = 0 } = packs.at(-1) ?? {};

  const { store, loss } = await salvaged(image.fill(0, at, at + 12));

  assert.deepEqual(keysIn(store), without(keysIn(machine.store), ["key 1"]));
  assert.deepEqual([loss?.keys, loss?.holes], [["key 1"], [{ from: 31, to: 33 }]]);
});

test("recovery-10 later commands do what they did, except those that compare a lost value", async () => {
  const machine = machineWith(SIZE);
  for (let nth = 0; nth < 5; nth++) put(machine.store, nth, 200);
  const { image } = await saved(machine);
  for (let nth = 0; nth < 4; nth++) image[image.indexOf(Buffer.alloc(200, nth + 1)) + 9] = 99;
  const value = Buffer.from("new");
  const commands: Command[] = [
    {
      kind: "txn",
      compare: [{ key: keyOf(0), target: "mod", result: "equal", operand: 2 }],
      success: [{ kind: "put", key: keyOf(0), value }],
    },
    { kind: "delete-range", key: keyOf(1) },
    { kind: "put", key: keyOf(2), ignoreValue: true },
    { kind: "txn", compare: [{ key: keyOf(3), target: "value", result: "less", operand: value }] },
    { kind: "put", key: keyOf(5), value },
  ];
  for (const command of commands) machine.store.apply(command, 0);

  const { store, loss } = await salvaged(image, [], commands);

  assert.deepEqual([loss?.keys, loss?.doubtful], [["key 2", "key 3"], [commands[3]]]);
  assert.deepEqual(keysIn(store), without(keysIn(machine.store), ["key 2", "key 3"]));
  assert.deepEqual([store.revision, store.compactedRevision], [10, 10]);
});

test("recovery-10 a value that only the history needs costs the history up to its successor", async () => {
  const machine = machineWith(SIZE);
  for (const key of [0, 1, 2, 1, 3, 0]) put(machine.store, key, 200);
  const { image } = await saved(machine);
  image[image.indexOf(Buffer.alloc(200, 2))] = 99;

  const { store, loss } = await salvaged(image);

  assert.deepEqual([loss?.keys, loss?.compactedTo, store.compactedRevision], [[], 5, 5]);
  for (const at of [5, 6, 7]) assert.deepEqual(keysIn(store, at), keysIn(machine.store, at));
});

test("recovery-9 copies that each lack a part of a transaction give its changes in their order", async () => {
  // With packs this small, each row is in a pack of its own.
  const machine = machineWith(100);
  const puts = [4, 0, 3, 1, 2].map((nth) => {
    return { kind: "put", key: keyOf(nth), value: Buffer.alloc(100, nth) } as const;
  });
  machine.store.apply({ kind: "txn", success: puts }, 0);
  const { image, packs, expected } = await saved(machine);
  const lacking = (lost: number) => {
    const copy = Buffer.from(image);
    for (const [nth, { at, length }] of packs.entries()) {
      if (lost & (1 << nth)) copy.fill(0, at, at + length);
    }
    return copy;
  };
  assert.equal(packs.length, 5);

  for (let own = 1; own < 32; own++) {
    for (let other = 0; other < 32; other++) {
      // If each has a row between two holes, as with 01010 and 10101, no copy knows their order.
      const hasIsland = (lost: number) => /10+1/.test(lost.toString(2));
      if ((own & other) !== 0 || (hasIsland(own) && hasIsland(other))) continue;
      const { store } = await salvaged(lacking(own), [lacking(other)]);
      assert.deepEqual(await contentOf(store.snapshot()), expected, `${own} and ${other}`);
    }
  }
  const { store } = await salvaged(lacking(0b01110), [lacking(0b00111), lacking(0b11000)]);
  assert.deepEqual(await contentOf(store.snapshot()), expected);
});

test("values that look like blocks don't make the search for a block quadratic", async () => {
  const machine = machineWith(1 << 20);
  const likeBlock = Buffer.from("90d00100 00000000 80d00100 0a".replaceAll(" ", ""), "hex");
  machine.store.apply({ kind: "put", key: keyOf(0), value: Buffer.alloc(400_000, likeBlock) }, 0);
  const { image, packs } = await saved(machine);
  const { at = 0 } = packs[0] ?? {};
  let checked = 0;
  const counting = (bytes: Uint8Array, seed?: number) => {
    checked += bytes.length;
    assert.ok(checked < 20 * image.length);
    return crc32(bytes, seed);
  };

  const chunks = streamOf(image.fill(0, at, at + 12), SIZE);
  assert.equal((await readContent(chunks, { ...TOOLS, crc32: counting })).lostRows, 1);
  assert.ok(checked > 5 * image.length);
});

const MUTATION = fc.record({
  kind: fc.noBias(
    fc.constantFrom("flip", "flip", "flip", "flip", "zeros", "noise", "ones", "copy"),
  ),
  at: fc.noBias(fc.nat()),
  from: fc.noBias(fc.nat()),
  length: fc.constantFrom(2, 4, 13, 64, 512),
});
const MUTATIONS = fc.array(MUTATION, { minLength: 1, maxLength: 3 });
type Mutations = typeof MUTATIONS extends fc.Arbitrary<infer T> ? T : never;

/** Changes bytes within these areas of the image. */
function mutated(image: Buffer, areas: { at: number; length: number }[], mutations: Mutations) {
  const result = Buffer.from(image);
  for (const { kind, at, from, length } of mutations) {
    const area = areas[from % areas.length] ?? { at: 0, length: 0 };
    const start = area.at + (at % area.length || 0);
    const part = result.subarray(start, Math.min(start + length, area.at + area.length));
    if (kind === "flip") part[0] = (part[0] ?? 0) ^ (1 << (from % 8));
    else if (kind === "copy") image.copy(part, 0, from % image.length);
    else if (kind === "noise") part.set(part.map((_, nth) => Math.imul(at + nth, from | 1) >>> 9));
    else part.fill(kind === "zeros" ? 0 : 255);
  }
  return result;
}

/** A member that has applied the first commands, with a checkpoint after every `every` of them. */
async function memberOf(commands: ReturnType<typeof commandsOf>, every: number, packBytes: number) {
  const [machine, files] = [machineWith(packBytes), new Files()];
  for (const [nth, { command, timeMs }] of commands.entries()) {
    const isLarge = command.kind === "put" && !command.ignoreValue && nth % 2 === 0;
    machine.store.apply(isLarge ? { ...command, value: Buffer.alloc(150, nth) } : command, timeMs);
    if (nth % every === 0) await files.save(machine);
  }
  return { ...(await saved(machine, files)), store: machine.store };
}

test("packs-4 mutated packs give the same store or an error, and mutated frames no other failure", async () => {
  const outcomes = new Set<string>();
  await fc.assert(
    fc.asyncProperty(SCRIPT, MUTATIONS, fc.nat(), async (script, mutations, cut) => {
      const { image, packs, expected } = await memberOf(commandsOf(script), 9, 600);
      const damaged = mutated(image, packs, mutations);
      const strict = await opened([damaged]).then((one) => contentOf(one.snapshot()), String);
      if (typeof strict === "string") assert.match(strict, /^Error: .*(damaged|too early)/);
      else assert.deepEqual(strict, expected);
      const lenient = await started(damaged);
      assert.deepEqual(lenient ?? expected, expected);
      outcomes.add(`${typeof strict} ${typeof lenient}`);

      // The replica's checksum covers the frames, but they are read before it is known.
      const anywhere = mutated(image, [{ at: 0, length: image.length }], mutations);
      await contentIn(anywhere).catch((error) => assert.match(String(error), /^Error: The snap/));
      await assert.rejects(contentIn(image.subarray(0, cut % image.length)), /too early/);
      await assert.rejects(opened([image.subarray(0, cut % image.length)]), /too early/);
    }),
    { numRuns: 60, seed: 48 },
  );
  assert.ok(outcomes.has("string object") && outcomes.has("string undefined"), `${[...outcomes]}`);
});

test("recovery-9 members with other packs and other damage complete each other, or the loss is named", async () => {
  const counts = { completed: 0, values: 0, rows: 0 };
  const member = fc.record({
    lag: fc.nat(30),
    every: fc.integer({ min: 3, max: 40 }),
    mutations: MUTATIONS,
  });
  await fc.assert(
    fc.asyncProperty(SCRIPT, member, member, async (script, ...drawn) => {
      const commands = commandsOf(script);
      const damagedMember = async ({ lag, every, mutations }: (typeof drawn)[0]) => {
        const one = await memberOf(commands.slice(0, -lag || undefined), every, 20 * every + 200);
        return { ...one, image: mutated(one.image, one.packs, mutations) };
      };
      const [own, other] = [await damagedMember(drawn[0]), await damagedMember(drawn[1])];

      const { store, loss } = await salvaged(own.image, [other.image]);

      if (loss === undefined) {
        assert.deepEqual(await contentOf(store.snapshot()), own.expected);
        if ((await started(own.image)) === undefined) counts.completed++;
        return;
      }
      counts[loss.rows > 0 ? "rows" : "values"]++;
      const wanted = without(keysIn(own.store), loss.keys);
      if (loss.rows === 0) assert.deepEqual(keysIn(store), wanted);
      if (loss.holes.length > 0) return;
      for (const [key, version] of keysIn(store)) assert.equal(version, wanted.get(key));
    }),
    { numRuns: 120, seed: 48 },
  );
  assert.ok(Math.min(...Object.values(counts)) > 2, JSON.stringify(counts));
});
