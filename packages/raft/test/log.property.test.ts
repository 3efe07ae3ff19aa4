/** Compares the log with a plain list of entries after any sequence of changes (paper §5.3, §7). */

import assert from "node:assert/strict";
import process from "node:process";
import { test } from "node:test";
import { type Entry, entryBytes, InvariantError, type Members, membersOf } from "@holdfast/raft";
import fc from "fast-check";
import { Log, type LogStart } from "../src/log.ts";

/** Set SEED to test other cases. A failure prints the values that replay it. */
const SEED = Number(process.env["SEED"] ?? 1);

const START: LogStart = { index: 0, term: 0, time: 0, members: membersOf([1]) };

/** A simple model of the log: a list of entries, and the index and term before the first. */
class Model {
  start = { index: 0, term: 0 };
  entries: Entry[] = [];
  durable = 0;
  /** The entries up to here are committed, and may be packed. */
  commit = 0;
  /** The members at the start of the log. */
  members = START.members;

  get last(): { readonly index: number; readonly term: number } {
    return this.entries.at(-1) ?? this.start;
  }

  find(index: number): Entry | undefined {
    return this.entries.find((entry) => entry.index === index);
  }

  termAt(index: number): number | undefined {
    return index === this.start.index ? this.start.term : this.find(index)?.term;
  }

  upTo(from: number, bytesMax: number): Entry[] {
    const taken: Entry[] = [];
    let bytes = 0;
    for (const entry of this.entries.filter((each) => each.index >= from)) {
      bytes += entryBytes(entry);
      if (taken.length > 0 && bytes > bytesMax) break;
      taken.push(entry);
    }
    return taken;
  }

  membersAt(index: number): Members {
    const changes = this.entries.filter((each) => each.index <= index && each.members);
    return changes.at(-1)?.members ?? this.members;
  }

  lastUpTo(index: number, term: number): number {
    const known = [this.start, ...this.entries];
    const can = known.filter((each) => each.index <= index && each.term <= term);
    return can.at(-1)?.index ?? this.start.index - 1;
  }
}

type Act =
  | {
      readonly do: "push";
      readonly termStep: number;
      readonly bytes: number;
      /** 0: a command; otherwise a configuration with this voter. */
      readonly voter: number;
    }
  | { readonly do: "truncate" | "compact" | "persist" | "pack"; readonly place: number }
  | { readonly do: "reset"; readonly skip: number; readonly termStep: number };

const place = fc.nat({ max: 1000 });
const push = fc.record({
  do: fc.constant("push" as const),
  termStep: fc.constantFrom(0, 0, 0, 1, 3),
  bytes: fc.nat({ max: 40 }),
  voter: fc.constantFrom(0, 0, 0, 1, 2, 3),
});
const acts: fc.Arbitrary<Act> = fc.oneof(
  { arbitrary: push, weight: 6 },
  { arbitrary: fc.record({ do: fc.constant("truncate" as const), place }), weight: 1 },
  { arbitrary: fc.record({ do: fc.constant("compact" as const), place }), weight: 1 },
  { arbitrary: fc.record({ do: fc.constant("persist" as const), place }), weight: 2 },
  { arbitrary: fc.record({ do: fc.constant("pack" as const), place }), weight: 2 },
  {
    arbitrary: fc.record({
      do: fc.constant("reset" as const),
      skip: fc.integer({ min: 1, max: 9 }),
      termStep: fc.nat({ max: 2 }),
    }),
    weight: 1,
  },
);

/** Applies a change to the log and the model. */
function perform(log: Log, model: Model, act: Act): void {
  const { last, start } = model;
  switch (act.do) {
    case "push": {
      const index = last.index + 1;
      const data = Uint8Array.from({ length: act.bytes }, (_, at) => index + at);
      const place = { index, term: Math.max(1, last.term + act.termStep), time: 2 ** 40 + index };
      const entry: Entry =
        act.voter === 0
          ? { ...place, kind: index % 2 === 0 ? "command" : "service", data }
          : { ...place, kind: "members", data, members: membersOf([act.voter]) };
      log.push(entry);
      model.entries.push(entry);
      return;
    }
    case "truncate": {
      if (model.entries.length === 0) return;
      const from = start.index + 1 + (act.place % model.entries.length);
      if (from <= model.commit) return;
      log.truncateFrom(from);
      model.entries = model.entries.filter((entry) => entry.index < from);
      model.durable = Math.min(model.durable, from - 1);
      return;
    }
    case "compact": {
      const index = start.index + (act.place % (model.entries.length + 1));
      log.compactTo(index);
      model.members = model.membersAt(index);
      model.start = { index, term: model.termAt(index) ?? 0 };
      model.entries = model.entries.filter((entry) => entry.index > index);
      model.durable = Math.max(model.durable, index);
      return;
    }
    case "persist": {
      const index = start.index + (act.place % (model.entries.length + 1));
      if (index > log.durable) log.durable = index;
      model.durable = Math.max(model.durable, index);
      return;
    }
    case "pack": {
      const index = start.index + (act.place % (model.entries.length + 1));
      log.pack(index, 1 + (act.place % 3));
      model.commit = Math.max(model.commit, index);
      return;
    }
    case "reset": {
      const index = last.index + act.skip;
      log.reset({ ...START, index, term: last.term + act.termStep });
      model.start = { index, term: last.term + act.termStep };
      model.entries = [];
      model.members = START.members;
      model.durable = 0;
    }
  }
}

/** Compares every answer of the log with the model. */
function compare(log: Log, model: Model): void {
  const { start, last } = model;
  assert.equal(log.lastIndex, last.index);
  assert.equal(log.lastTerm, last.term);
  assert.equal(log.lastTime, model.entries.at(-1)?.time ?? log.startTime);
  assert.equal(log.membersIndex, log.configurations.at(-1)?.index);
  assert.equal(log.durable, model.durable);
  assert.deepEqual(log.entries, model.entries);
  for (let index = Math.max(0, start.index - 2); index <= last.index + 2; index++) {
    const term = model.termAt(index);
    if (term === undefined) assert.throws(() => log.termAt(index), InvariantError);
    else assert.equal(log.termAt(index), term);
    for (let other = 0; other <= last.term + 1; other++) {
      assert.equal(log.matches(index, other), term === other, `matches ${index}^${other}`);
      if (index < start.index) assert.ok(log.lastIndexUpTo(index, other) < start.index);
      else assert.equal(log.lastIndexUpTo(index, other), model.lastUpTo(index, other));
    }
  }
  for (let index = start.index; index <= last.index; index++) {
    assert.equal(log.membersAt(index), model.membersAt(index), `members at ${index}`);
  }
  assert.equal(log.members, model.membersAt(last.index));
  compareSlices(log, model);
}

function compareSlices(log: Log, model: Model): void {
  for (const { index: from } of model.entries) {
    assert.deepEqual(log.at(from), model.find(from));
    for (const bytesMax of [1, 30, 60, 100, 1e9]) {
      assert.deepEqual(log.sliceBytes(from, log.lastIndex, bytesMax), model.upTo(from, bytesMax));
    }
    const expected = model.entries.filter((entry) => entry.index >= from);
    assert.deepEqual(log.slice(from, model.last.index), expected);
    assert.deepEqual(log.slice(from, from), expected.slice(0, 1));
  }
}

test("D8 §5.3 the log behaves like a plain list of entries, after any sequence of changes", () => {
  fc.assert(
    fc.property(fc.array(acts, { maxLength: 40 }), (sequence) => {
      const log = new Log(START, []);
      const model = new Model();
      for (const act of sequence) {
        perform(log, model, act);
        compare(log, model);
      }
    }),
    { seed: SEED, numRuns: 150 },
  );
});

test("§5.3 slices of the log don't change when the log does", () => {
  fc.assert(
    fc.property(fc.array(acts, { minLength: 5, maxLength: 40 }), (sequence) => {
      const log = new Log(START, []);
      const model = new Model();
      const taken: { readonly slice: readonly Entry[]; readonly copy: readonly Entry[] }[] = [];
      for (const act of sequence) {
        perform(log, model, act);
        const first = model.entries[0];
        if (first === undefined) continue;
        const slice = log.slice(first.index, model.last.index);
        taken.push({ slice, copy: [...slice] });
      }
      for (const { slice, copy } of taken) assert.deepEqual(slice, copy);
    }),
    { seed: SEED, numRuns: 100 },
  );
});

test("packed entries read the same over several pages, and only large ones hold on to their packet", () => {
  const packet = Uint8Array.from({ length: 1 << 20 }, (_, at) => at % 251);
  const sizes = [0, 300_000, ...Array.from({ length: 200 }, (_, at) => 3000 + at), 0, 7];
  const entries = sizes.map((bytes, at): Entry => {
    const data = packet.subarray(at, at + bytes);
    return { index: at + 1, term: 1, time: at, kind: "command", data };
  });
  const log = new Log(START, entries);
  log.pack(entries.length, 1);
  const held = log.entries.filter(({ data }) => data.buffer === packet.buffer);
  assert.deepEqual(held, entries.slice(0, 2));
  assert.throws(() => log.truncateFrom(entries.length), InvariantError);
  for (const index of [0, 1, 2, 3, 89, 90, 150, 203, 204]) {
    log.compactTo(index);
    assert.deepEqual(log.entries, entries.slice(index));
    assert.throws(() => log.at(index), InvariantError);
  }
});

test("the log asserts its bounds: no gaps, no decreasing terms, no access outside", () => {
  const entry = (index: number, term: number): Entry => {
    return { index, term, time: 0, kind: "command", data: new Uint8Array(0) };
  };
  const log = new Log({ ...START, index: 4, term: 2 }, [entry(5, 2), entry(6, 3)]);
  const wrong = [
    () => log.push(entry(8, 3)),
    () => log.push(entry(6, 3)),
    () => log.push(entry(7, 2)),
    () => log.truncateFrom(4),
    () => log.truncateFrom(7),
    () => log.compactTo(3),
    () => log.compactTo(7),
    () => log.slice(4, 6),
    () => log.slice(5, 7),
    () => log.at(4),
    () => log.at(7),
    () => new Log({ ...START, index: 4, term: 2 }, [entry(6, 2)]),
  ];
  for (const each of wrong) assert.throws(each, InvariantError);
  assert.equal(log.lastIndex, 6);
});
