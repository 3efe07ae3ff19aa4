/** The key space against the simplest thing that can be true: a list of all changes. */

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { KeySpace } from "../src/storage/key-space.ts";
import { NONE } from "../src/storage/versions.ts";

interface Change {
  readonly revision: number;
  readonly key: string;
  /** Undefined if the key was deleted. */
  readonly value: string | undefined;
}

type Act =
  | { readonly kind: "put"; readonly key: string; readonly size: number }
  | { readonly kind: "delete"; readonly key: string }
  | { readonly kind: "compact"; readonly back: number }
  | { readonly kind: "clean"; readonly steps: number }
  | { readonly kind: "look"; readonly back: number; readonly from: string };

/** Few letters, so that keys are often each other's prefix, and enough keys for several leaves. */
const KEY = fc.string({
  unit: fc.constantFrom("\u0000", "a", "b", "\u00ff"),
  minLength: 1,
  maxLength: 6,
});
const ACT: fc.Arbitrary<Act> = fc.oneof(
  { weight: 8, arbitrary: fc.record({ kind: fc.constant("put"), key: KEY, size: fc.nat(90) }) },
  { weight: 4, arbitrary: fc.record({ kind: fc.constant("delete"), key: KEY }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant("compact"), back: fc.nat(30) }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant("clean"), steps: fc.nat(40) }) },
  {
    weight: 1,
    arbitrary: fc.record({ kind: fc.constant("look"), back: fc.nat(9), from: KEY }),
  },
);

class Scene {
  readonly space = new KeySpace({ hashSeed: 7, slabBytes: 512 });
  readonly changes: Change[] = [];
  revision = 1;

  run(act: Act): void {
    if (act.kind === "put") {
      const value = `${this.revision}`.padEnd(act.size, "-");
      this.space.put(bytes(act.key), bytes(value), ++this.revision, 0n);
      this.changes.push({ revision: this.revision, key: act.key, value });
    } else if (act.kind === "delete") {
      const version = this.space.find(bytes(act.key));
      assert.equal(version !== NONE, this.stateAt(this.revision).has(act.key));
      if (version === NONE) return;
      this.space.delete(version, ++this.revision);
      this.changes.push({ revision: this.revision, key: act.key, value: undefined });
    } else if (act.kind === "compact") {
      const revision = this.revision - act.back;
      if (revision > this.space.compactedTo) this.space.compact(revision);
    } else if (act.kind === "clean") {
      this.space.clean(act.steps);
    } else {
      this.check(
        Math.max(this.revision - act.back, this.space.compactedTo, 0),
        act.from,
        undefined,
      );
    }
  }

  /** The keys at a revision, with their values, in order. */
  stateAt(revision: number): Map<string, string> {
    const state = new Map<string, string>();
    for (const { key, value, revision: at } of this.changes) {
      if (at > revision) break;
      if (value === undefined) state.delete(key);
      else state.set(key, value);
    }
    return new Map([...state].sort(([a], [b]) => (a < b ? -1 : 1)));
  }

  check(revision: number, from: string, end: string | undefined): void {
    const { space } = this;
    const interval = { from: bytes(from), end: end === undefined ? undefined : bytes(end) };
    const found: (readonly [string, string])[] = [];
    space.scan(interval, revision, (version) => {
      found.push([text(space.versions.key(version)), text(space.versions.value(version))]);
      return true;
    });
    const expected = [...this.stateAt(revision)].filter(
      ([key]) => key >= from && (end === undefined || key < end),
    );
    assert.deepEqual(found, expected, `revision ${revision}`);
    assert.equal(space.count(interval, revision), expected.length, `count at ${revision}`);
    for (const [key, value] of expected) {
      const version = space.find(bytes(key), revision);
      assert.equal(text(space.versions.value(version)), value);
    }
  }
}

function bytes(value: string): Uint8Array {
  return Buffer.from(value, "latin1");
}

function text(value: Uint8Array): string {
  return Buffer.from(value).toString("latin1");
}

test("KeySpace: every revision that isn't compacted reads as it was", () => {
  fc.assert(
    fc.property(fc.array(ACT, { maxLength: 600, size: "max" }), KEY, KEY, (acts, from, end) => {
      const scene = new Scene();
      for (const act of acts) scene.run(act);
      const compactedTo = Math.max(scene.space.compactedTo, 0);
      for (
        let revision = compactedTo;
        revision <= scene.revision;
        revision += 1 + (revision % 17)
      ) {
        scene.check(revision, "", undefined);
        scene.check(revision, from, end);
      }
      while (!scene.space.clean(1000)) {
        // Until all is done.
      }
      scene.check(Math.max(compactedTo, 1), from, undefined);
      scene.check(scene.revision, "", end);
    }),
    { numRuns: 60, seed: 1 },
  );
});

test("KeySpace: 40,000 keys in any order, half of them deleted, are read in order", () => {
  const space = new KeySpace({ hashSeed: 3 });
  const name = (at: number): string => `key-${String((at * 7919) % 40_000).padStart(5, "0")}`;
  for (let at = 0; at < 40_000; at++) space.put(bytes(name(at)), bytes(name(at)), at + 2, 0n);
  for (let at = 0; at < 40_000; at++) {
    if (at % 4 < 2) space.delete(space.find(bytes(name(at))), 40_002 + at);
  }
  const keys = (): string[] => {
    const found: string[] = [];
    space.scan({ from: bytes(""), end: undefined }, 90_000, (version) => {
      found.push(text(space.versions.key(version)));
      return true;
    });
    return found;
  };
  const expected = Array.from({ length: 40_000 }, (_, at) => at)
    .filter((at) => at % 4 >= 2)
    .map(name)
    .sort();
  assert.deepEqual(keys(), expected);
  const bytesBefore = space.versions.heldBytes;
  space.compact(90_000);
  space.release(90_000);
  while (!space.clean(10_000)) {
    // Until all is done.
  }
  assert.deepEqual(keys(), expected);
  assert.equal(space.count({ from: bytes("key-2"), end: bytes("key-3") }, 90_000), 5_000);
  assert.ok(space.versions.heldBytes <= bytesBefore / 2, "the space of deleted keys is free");
});

test("KeySpace: emptying a leaf next to a full one loses no other key", () => {
  const space = new KeySpace({ hashSeed: 1 });
  let revision = 1;
  const name = (at: number): string => `k${String(at).padStart(6, "0")}`;
  const put = (key: string): unknown => space.put(bytes(key), bytes("v"), ++revision, 0n);
  const remove = (key: string): void => space.delete(space.find(bytes(key)), ++revision);
  const clean = (): void => {
    put("a");
    space.compact(revision);
    while (!space.clean(100_000)) {
      // Until all is done.
    }
  };
  // Added in order, the keys are in leaves of 64, and in two branches. Two leaves are left of the
  // second one, and the first of them stays full.
  for (let at = 0; at < 40_000; at++) put(name(at));
  const first = 33_408;
  for (let at = 0; at < 40_000; at++) if (at < first || at >= first + 128) remove(name(at));
  clean();

  for (let at = first + 64; at < first + 128; at++) {
    remove(name(at));
    clean();
  }

  const found: string[] = [];
  space.scan({ from: bytes("k"), end: undefined }, revision, (version) => {
    found.push(text(space.versions.key(version)));
    return true;
  });
  assert.equal(found.length, 64);
});

test("KeySpace: a key can be put more often than 32 bits can count", () => {
  const space = new KeySpace();
  const kv = { createRevision: 5, modRevision: 2 ** 40, lease: 0n };
  space.restore({ ...kv, key: bytes("a"), value: bytes("x"), version: 2 ** 31 - 1 }, false);
  for (let more = 1; more <= 3; more++) {
    space.put(bytes("a"), bytes("y"), 2 ** 40 + more, 0n);
    const version = space.find(bytes("a"));
    assert.notEqual(version, NONE, "the key is lost");
    assert.equal(space.versions.count(version), 2 ** 31 - 1 + more);
    assert.equal(space.versions.createRevision(version), 5);
  }
});
