/** Members that run different versions of an application. */

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  ApplicationMachine,
  commonRelease,
  decodeRelease,
  encodeRelease,
  membersWithout,
  type Release,
} from "@holdfast/library";
import fc from "fast-check";

const release = (version: number, ...commands: string[]): Release => ({
  version,
  commands: new Set(commands),
});

test("the members without a command are those that have said so", () => {
  const others = new Map([
    [2, release(1, "add")],
    [3, release(2, "add", "clear")],
    [4, undefined],
  ]);
  assert.deepEqual(membersWithout("add", others), []);
  assert.deepEqual(membersWithout("clear", others), [2]);
  others.set(2, release(2, "add", "clear"));
  assert.deepEqual(membersWithout("clear", others), []);
});

test("members have in common the lowest version, and the commands that all know", () => {
  const own = release(3, "add", "clear");
  assert.deepEqual(commonRelease(own, new Map([[2, undefined]])), own);
  const others = new Map([
    [2, release(4, "add", "clear")],
    [3, release(2, "add")],
  ]);
  assert.deepEqual(commonRelease(own, others), release(2, "add"));
});

test("members exchange their releases as bytes, and ignore those that make no sense", () => {
  const state = () => ({});
  const machine = new ApplicationMachine({ state, commands: { add() {}, clear() {} }, version: 7 });
  assert.deepEqual(machine.release, release(7, "add", "clear"));
  assert.deepEqual(decodeRelease(encodeRelease(machine.release)), machine.release);
  fc.assert(
    fc.property(fc.array(fc.nat(16), { maxLength: 9 }), (bytes) => {
      const read = decodeRelease(Uint8Array.of(0x81, 11, ...bytes));
      if (read !== undefined) assert.deepEqual(decodeRelease(encodeRelease(read)), read);
    }),
    { numRuns: 10_000, seed: 1 },
  );
  for (const bytes of [new Uint8Array(), Uint8Array.of(0x82, 0), Uint8Array.of(0x81, 1)]) {
    assert.equal(decodeRelease(bytes), undefined);
  }
});
