/** Reading a state ahead of its encoding: the same bytes and errors, whatever happens meanwhile. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { ApplicationMachine, machine } from "@holdfast/library";
import fc from "fast-check";
import { STATE } from "../src/machine/version.ts";
import { type Ahead, encodeAhead, encodeValue } from "../src/values/value-codec.ts";
import { simpleBytes } from "./simple-encoder.ts";
import { value } from "./value-samples.ts";

const SEED = 26;

async function ahead(state: unknown, options: Partial<Ahead> = {}): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  const all = { resume: () => {}, pause: async () => {}, ...options };
  for await (const chunk of encodeAhead(state, STATE, all)) chunks.push(chunk);
  return Buffer.concat(chunks);
}

function users(count: number): Map<string, { name: string; seen: Date; photo: Uint8Array }> {
  const userOf = (nth: number) => ({
    name: `name ${nth}`,
    seen: new Date(nth),
    photo: Uint8Array.of(nth),
  });
  return new Map(Array.from({ length: count }, (_, nth) => [`user ${nth}`, userOf(nth)]));
}

test("any state has the documented bytes, wherever a turn ends among its shared objects", async () => {
  await fc.assert(
    fc.asyncProperty(fc.array(value, { maxLength: 8 }), fc.nat(400), async (values, shift) => {
      // The first turn ends after 2^15 values.
      const state = [new Array(2 ** 15 - shift).fill(null), values, new Set(values)];
      const bytes = await ahead(state, { bytesMax: shift });
      assert.ok(bytes.equals(encodeValue(state, STATE)));
      assert.deepEqual([...(await ahead(values))].slice(1), simpleBytes(values).slice(1));
    }),
    { numRuns: 80, seed: SEED },
  );
});

/** The tape takes records at once only in a long collection, and once its pages are large. */
function amongRecords(...values: unknown[]): unknown[] {
  return [...Array.from({ length: 300 }, (_, nth) => ({ nth })), ...values];
}

test("any value has the same bytes among the records of a long collection", async () => {
  await fc.assert(
    fc.asyncProperty(fc.array(value, { maxLength: 8 }), fc.nat(150), async (values, count) => {
      const records = Array.from({ length: count }, (_, nth) => ({ one: values[nth % 8], nth }));
      const state = amongRecords(...values, ...records, ...records, [values]);
      assert.ok((await ahead(state)).equals(encodeValue(state, STATE)));
    }),
    { numRuns: 30, seed: SEED },
  );
});

test("a record that turns out to be odd is walked, and what it shares is still written", async () => {
  const odd = (): unknown[] => [
    Object.assign([1], { name: "a" }),
    Object.assign(new Array(2), { 1: 1, name: "a" }),
    Object.create({ euros: 1 }),
    Object.assign(Object.create(null), { a: 1 }),
    new Set([1]),
    [[[[[1]]]]],
    Object.prototype,
  ];
  const records = Array.from({ length: 2000 }, (_, nth) => {
    const shared = { nth };
    return [{ shared, last: odd()[nth % 7] }, shared];
  });
  const state = amongRecords(...records.flat(), { long: new Array(200).fill(1) });
  assert.ok((await ahead(state)).equals(encodeValue(state, STATE)));

  const ring = { inner: [] as object[] };
  ring.inner.push(ring);
  await assert.rejects(ahead(amongRecords(ring)), { path: "state[300].inner[0]" });
  await assert.rejects(ahead(amongRecords({ a: () => {} })), { path: "state[300].a" });
});

test("records whose names differ from those before them keep their own names", async () => {
  const shapes = [
    { a: 1, b: 2 },
    { a: 1 },
    { a: 1, b: 2, c: 3 },
    { b: 2, a: 1 },
    {},
    { 0: 1, a: 1 },
  ];
  const pairs = shapes.flatMap((one) => shapes.flatMap((other) => [{ ...one }, { ...other }]));
  const state = amongRecords(...pairs, ...pairs.map((inner) => ({ inner: { ...inner } })));
  state.push(...pairs.map((one) => ({ ...one })));
  const expected = encodeValue(state, STATE);
  assert.ok((await ahead(state)).equals(expected));

  const inherited = { value: 9, enumerable: true, writable: true, configurable: true };
  Object.defineProperty(Object.prototype, "b", inherited);
  const polluted = await ahead(state).finally(() => Reflect.deleteProperty(Object.prototype, "b"));
  assert.ok(polluted.equals(expected));
});

test("irregular objects and built-ins are kept, also where they are repeated", async () => {
  const heir = Object.assign(Object.create({ euros: [1] }), { own: {} });
  const sparse = Object.assign([], { 2: heir, name: "a" });
  const odd = [heir, sparse, Object.prototype, Array.prototype, Object, { toString: [].map }];
  const state = [odd, [...odd], odd];
  assert.ok((await ahead(state)).equals(encodeValue(state, STATE)));
});

test("objects that are shared many times are read a few times, not at each place", async () => {
  let pauses = 0;
  const pause = async (): Promise<void> => assert.ok(++pauses < 4, "too many turns");
  let doubled: unknown = {};
  for (let level = 0; level < 200; level++) doubled = [doubled, doubled];
  const small = Array.from({ length: 100 }, (_, nth) => nth);
  const large = new Uint8Array(10_000);
  const state = [doubled, new Array(10_000).fill(small), new Array(1000).fill(large)];
  assert.ok((await ahead(state, { pause })).equals(encodeValue(state, STATE)));
});

test("machine-1 commands go on before the first chunk is taken, and don't change any", async () => {
  const state = users(5000);
  const before = encodeValue(state, STATE);
  const events: string[] = [];
  const resume = (): void => {
    events.push("resume");
    for (const user of state.values()) {
      user.name = "";
      user.seen.setTime(0);
      user.photo.fill(7);
    }
    state.clear();
  };
  const pause = async (): Promise<void> => void events.push("pause");
  const chunks: Uint8Array[] = [];
  for await (const chunk of encodeAhead(state, STATE, { resume, pause })) {
    events.push("chunk");
    chunks.push(chunk);
  }
  assert.match(events.join(" "), /^(pause ){4,}resume( chunk){3,}$/);
  assert.ok(Buffer.concat(chunks).equals(before));
});

test("a state is read ahead only as far as the memory for that allows", async () => {
  const state = Array.from({ length: 40 }, () => new Uint8Array(100_000));
  let [takenBytes, aheadBytes] = [0, 0];
  const resume = (): void => {
    aheadBytes = 4_000_000 - takenBytes;
  };
  const options = { resume, pause: async () => {}, bytesMax: 1_000_000 };
  for await (const chunk of encodeAhead(state, STATE, options)) takenBytes += chunk.length;
  assert.ok(aheadBytes > 500_000 && aheadBytes < 1_500_000, `${aheadBytes} bytes`);
});

test("machine-1 commands wait for the encoding only of what doesn't fit into `aheadBytes`", async () => {
  const chunksBeforeResume = async (aheadBytes: number): Promise<number> => {
    const declared = machine({ state: () => ({ cells: Array(100_000).fill(7) }), commands: {} });
    const options = { pause: async () => {}, aheadBytes: () => aheadBytes };
    const application = new ApplicationMachine(declared, options);
    application.agreed = application.release;
    let [chunks, before] = [0, -1];
    const resume = (): void => {
      before = chunks;
    };
    for await (const _chunk of application.snapshot(resume)) chunks++;
    return before;
  };
  assert.equal(await chunksBeforeResume(1_000_000), 0);
  assert.ok((await chunksBeforeResume(1000)) > 0);
});

test("odd properties are refused as by `encodeValue`, also in an object that changes", async () => {
  const odd = [
    Object.defineProperty({}, "sum", { get: () => 1, enumerable: true }),
    Object.defineProperty({ a: 1 }, "hidden", { value: 1 }),
    { [Symbol("name")]: 1 },
  ];
  for (const object of odd) {
    const state = [users(3), { object }];
    const [{ reason }] = (await Promise.allSettled([
      (async () => encodeValue(state, STATE))(),
    ])) as [PromiseRejectedResult];
    await assert.rejects(ahead(state), reason);
    await assert.rejects(ahead(state, { resume: () => Object.assign(object, { b: 2 }) }), reason);
  }
  // It then has as many properties as it had keys, and the hidden one would be lost in silence.
  const shrinking = odd[1] as Record<string, number>;
  const resume = () => delete shrinking["a"];
  await assert.rejects(ahead(shrinking, { resume }), { path: "state.hidden" });
  const plain: Record<string, number> = { a: 1, b: 2 };
  const before = encodeValue(plain, STATE);
  assert.ok((await ahead(plain, { resume: () => delete plain["a"] })).equals(before));
});

test("a wide object is searched for hidden properties last, and refused with its path", async () => {
  const wide = Object.fromEntries(users(20_000));
  const state = { inner: [Object.defineProperty(wide, "hidden", { value: 1 })] };
  const chunks = encodeAhead(state, STATE, { resume: () => {}, pause: async () => {} });
  // Commands that have waited for the reading are applied between the first chunks.
  for (let nth = 0; nth < 3; nth++) await chunks.next();
  await chunks.return();
  await assert.rejects(ahead(state), { path: "state.inner[0].hidden" });
});

test("a cycle is refused with its path, before commands go on", async () => {
  const resume = (): never => assert.fail("resumed");
  for (const depth of [1, 15, 16, 17, 40]) {
    const chain: { next?: object }[] = Array.from({ length: depth + 2 }, () => ({}));
    for (const [nth, link] of chain.entries()) link.next = chain[nth + 1] ?? chain[depth] ?? {};
    const path = `state${".next".repeat(depth + 2)}`;
    const ends = (error: Error): boolean =>
      error.message.includes("refers to itself") &&
      (path.length > 200 || error.message.startsWith(`${path}:`));
    await assert.rejects(ahead(chain[0], { resume }), ends);
  }
});
