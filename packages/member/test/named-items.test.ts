/** After a kill, the replay is compared with what each command has named, not only the last. */

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type ApplicationMachine,
  decodeState,
  encodeValue,
  machine,
  STATE,
} from "@holdfast/library";
import { ByteReader, ByteWriter } from "@holdfast/replica";
import { foundedBy } from "@holdfast/testkit";
import { keysIn, NamedItems } from "../src/consistency/named-items.ts";
import { readSpans, SampledSpans } from "../src/consistency/sampled-spans.ts";
import { digestSlice, digestSmall } from "../src/consistency/state-digest.ts";
import { type MemberScene, withMembers } from "./member-scene.ts";

const accounts = (count = 200) =>
  Array.from({ length: count }, (_, nth) => [`a${nth}`, { fee: 0 }] as [string, { fee: number }]);

/** Only the fee of express payments changes, and no result shows it. `pay` empties `ids`. */
const bankAt = (fee: number) =>
  machine({
    state: () => ({ accounts: new Map<string, { fee: number }>() }),
    commands: {
      fill(state) {
        state.accounts = new Map(accounts(14_000));
      },
      pay(state, { ids, isExpress }: { ids: string[]; isExpress: boolean }) {
        for (const id of ids.splice(0)) state.accounts.set(id, { fee: isExpress ? fee : 1 });
      },
    },
    queries: { fee: (state, id: string) => state.accounts.get(id)?.fee },
  });

async function startAll(stage: MemberScene, fee: number) {
  const all = await Promise.all(stage.voters.map((id) => stage.start(id, bankAt(fee))));
  return {
    all,
    fees: () => Promise.all(all.map((one) => one.cluster.ask.fee("a7").catch((e) => e.reason))),
    async traffic() {
      for (let nth = 0; nth < 12; nth++)
        await all[nth % all.length]?.cluster.do.pay({ ids: [`a${100 + nth}`], isExpress: false });
    },
  };
}

const killAll = (stage: MemberScene) => Promise.all(stage.voters.map((id) => stage.kill(id)));

for (const [voters, before] of [
  [[1, 2, 3], "traffic"],
  [[1], "a snapshot"],
  [[1], "a saved state"],
] as const) {
  test(`application-19 a changed fee of an earlier command is refused after ${before} and a kill`, () =>
    withMembers(async (stage) => {
      stage.voters = voters;
      stage.founding = foundedBy(voters);
      const { all, traffic } = await startAll(stage, 10);
      const { cluster, replica } = all[0] ?? assert.fail();
      await cluster.do.fill();
      await traffic();
      if (before === "a snapshot") await replica.snapshot();
      if (before === "a saved state") await stage.clock.sleep(1000);
      await cluster.do.pay({ ids: ["a7"], isExpress: true });
      await traffic();
      for (const fee of [12, 10]) {
        await killAll(stage);
        const expected = voters.map(() => (fee === 10 ? 10 : "differs"));
        assert.deepEqual(await (await startAll(stage, fee)).fees(), expected);
      }
    }));
}

function hashOf(state: object, input: unknown): number {
  const items = new NamedItems();
  items.add(state, keysIn(input));
  return items.hash.value;
}

test("a named item is found in any collection and by any input, and a restored state is equal", () => {
  const table = (fee: unknown) => new Map<string, unknown>(accounts()).set("a70", { fee });
  const list = (fee: number) => [...table(fee).values()];
  const fields = (count: number, value: () => unknown = () => 0) =>
    Object.fromEntries(accounts(count).map(([name]) => [name, value()]));
  const groups = fields(60, () => ({ ...fields(20), table: new Map() }));
  const cases: Record<string, [stateAt: (fee: number) => object, input: unknown]> = {
    map: [table, "a70"],
    object: [(fee) => ({ table: Object.fromEntries(table(fee)) }), { id: "a70" }],
    array: [(fee) => ({ list: list(fee) }), [70]],
    set: [(fee) => new Set(table(0).keys()).add(`b${fee}`), "b10"],
    appended: [(fee) => ({ list: [...list(0), { fee }] }), undefined],
    total: [(fee) => ({ table: table(0), totals: { fee } }), undefined],
    deep: [(fee) => ({ few: accounts(60), a: { b: { c: table(fee) } } }), "a70"],
    tenant: [(fee) => table(0).set("a9", { table: table(fee) }), { tenant: "a9", id: "a70" }],
    batch: [table, { payments: accounts(100).map(([id]) => ({ id, euros: 1 })) }],
    name: [table, { a70: 5 }],
    digits: [(fee) => new Map(list(fee).entries()), { euros: { 70: 5 } }],
    fewKeys: [(fee) => new Map([[`b${fee}`, 1]]), "b10"],
    wide: [(fee) => table(0).set("a70", { ...fields(255), fee }), "a70"],
    wideAmongFew: [(fee) => ({ ann: { ...fields(70), fee } }), "ann"],
    grouped: [(fee) => ({ ...groups, last: { ...fields(20), table: table(fee) } }), "a70"],
    match: [(fee) => ({ fee, match: /(a)(b)?(c)?(d)?(e)?(f)?(g)?(h)?/.exec("a") }), { index: 1 }],
    text: [(fee) => table(`${fee} euros`), new Set(["a70"])],
    bigint: [(fee) => table(BigInt(fee)), new Map([["a70", 1]])],
    date: [(fee) => table(new Date(fee)), "a70"],
    bytes: [(fee) => table(Uint8Array.of(fee)), "a70"],
  };
  for (const [name, [stateAt, input]] of Object.entries(cases)) {
    const hash = hashOf(stateAt(10), input);
    assert.notEqual(hashOf(stateAt(12), input), hash, name);
    assert.equal(hashOf(decodeState(encodeValue(stateAt(10), STATE)) as object, input), hash, name);
  }
});

test("a command reads a bounded part of the state, even of a plain object or a cycle", () => {
  let reads = 0;
  const get = (target: object, key: PropertyKey): unknown => {
    reads++;
    return Reflect.get(target, key);
  };
  const state = {
    table: new Proxy(Object.fromEntries(accounts(2000)), { get }),
    list: new Proxy(accounts(2000), { get }),
  };
  const items = new NamedItems();
  items.add(state, ["a1"]);
  reads = 0;
  items.add(state, ["a2"]);
  assert.ok(reads < 10, `${reads} reads`);

  let nested: object = {};
  for (let depth = 0; depth < 100; depth++) nested = [new Proxy({ nested }, { get })];
  reads = 0;
  items.add(nested, ["nested"]);
  assert.equal(reads, 100);

  const cycle: Record<string, unknown> = {};
  cycle["self"] = new Proxy(cycle, { get });
  items.add(cycle, ["self"]);
  assert.ok(reads < 20_000, `${reads} reads`);
});

test("a span has the items as each command has left them, also if an upgrade follows", () => {
  for (const isUpgraded of [false, true]) {
    const current = { version: { number: 1, isPlain: true }, value: { count: 0 } };
    const newest = isUpgraded ? { number: 2 } : current.version;
    const spans = new SampledSpans({ current, newest } as unknown as ApplicationMachine);
    const items = new NamedItems();
    for (const index of [1, 2]) {
      spans.noteInput("count");
      current.value.count++;
      spans.add(index);
      items.add(current.value, ["count"]);
    }
    if (isUpgraded) current.value.count = 100;
    const writer = new ByteWriter(64);
    spans.write(writer, 0);

    assert.deepEqual(readSpans(new ByteReader(writer.view()), writer.view(), 0), [
      { version: 1, first: 1, last: 2, hash: items.hash.value >>> 0 },
    ]);
  }
});

test("a small state has the marks of its only slice, and a large one has none", () => {
  const state = { accounts: new Map(accounts()), "odd name": [1.5, "text", Uint8Array.of(1)] };
  assert.deepEqual([...(digestSmall(state, new Map()) ?? [])], [...digestSlice(state, []).marks]);
  assert.equal(digestSmall({ text: "x".repeat(2e6) }, new Map()), undefined);
  assert.equal(digestSmall({ list: new Array(1e5).fill(0) }, new Map()), undefined);
});
