/** `holdfast/raft` names the mistakes of a driver that no compiler has checked. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Raft as WholeRaft } from "@holdfast/raft";
import {
  createRaft,
  deadlineOf,
  type Input,
  leaderOf,
  makeConfig,
  membersOf,
  NOTHING_RESTORED,
  step,
  takeEffects,
} from "../src/raft.ts";

const members = membersOf([1, 2, 3]);
const config = makeConfig({ id: 1, members });
const entry = { index: 1, term: 1, time: 0, kind: "command", data: Uint8Array.of(7) } as const;
const envelope = { from: 2, to: 1, term: 1 };
const position = { seq: 1, prevIndex: 0, prevTerm: 0, commit: 0, durable: 0 };
const append = { kind: "append-request", ...envelope, ...position, entries: [entry] } as const;

function refuses(call: () => unknown, message: RegExp): void {
  assert.throws(call, { name: "ConfigError", code: "RAFT_CONFIG", message });
}

test("makeConfig names an option that is missing, unknown or wrong", () => {
  const cases: readonly (readonly [unknown, RegExp])[] = [
    [undefined, /^options: must be an object, got undefined$/],
    [{ id: "1", members }, /^options\.id: must be a positive whole number, got "1"$/],
    [{ id: 1, members: [1, 2, 3] }, /^options\.members: .* membersOf\(.*, got an array$/],
    [{ id: 1, members: { ...members, learners: [9, 4] } }, /^options\.members: ids must be sorted/],
    [{ id: 1, members, heartbeat: 50 }, /^options\.heartbeat: is not an option.* heartbeatMs,/],
    [{ id: 1, members, preVote: "no" }, /^options\.preVote: must be true or false/],
    [{ id: 1, members, heartbeatMs: 5000 }, /^heartbeatMs: .* below electionTimeoutMs/],
  ];
  for (const [options, message] of cases) refuses(() => makeConfig(options as never), message);
  refuses(() => membersOf([0, 1]), /^voters\[0\]: must be a positive whole number, got 0$/);
});

test("an option that is undefined gets its default", () => {
  assert.deepEqual(makeConfig({ id: 1, members, preVote: undefined as never }), config);
});

test("createRaft refuses a missing time, and stored data that is incomplete or contradictory", () => {
  const stored = { ...NOTHING_RESTORED, hardState: { term: 1, vote: 0 }, entries: [entry] };
  const start = (restored: unknown) => () => createRaft(config, restored as never, 0);
  assert.equal((start(stored)() as WholeRaft).log.lastIndex, 1);

  refuses(() => createRaft(config, stored, undefined as never), /^now: must be a finite number/);
  refuses(start({ ...stored, hardState: undefined }), /^restored\.hardState: must be an object/);
  refuses(start(JSON.parse(JSON.stringify(stored))), /^restored\.entries\[0\]\.data: .*Uint8Array/);
  refuses(start({ ...stored, hardState: { term: 0, vote: 0 } }), /^restored: .* later term/);
  refuses(start({ ...stored, entries: [{ ...entry, index: 2 }] }), /^restored: .*gap/);
});

test("step refuses a value of the wrong type, and leaves the member as it was", () => {
  const raft = createRaft(config, NOTHING_RESTORED, 0);
  const vote = { kind: "vote-response", ...envelope, preVote: false, granted: "false" };
  const cases: readonly (readonly [unknown, RegExp])[] = [
    ["tick", /^input: must be an object, got "tick"$/],
    [append, /^input\.kind: must be one of received, tick, .*, got "append-request"$/],
    [{ kind: "propose", commands: ["a"] }, /^input\.commands\[0\]: must be a Uint8Array/],
    [{ kind: "propose", commands: entry.data }, /^input\.commands: must be an array/],
    [{ kind: "read" }, /^input\.id: must be a finite number, got undefined$/],
    [{ kind: "change-members", voters: [1] }, /^input\.learners: must be an array/],
    [{ kind: "received", message: null }, /^input\.message: must be an object, got null$/],
    [{ kind: "received", message: vote }, /^input\.message\.granted: must be true or false/],
    [
      { kind: "received", message: JSON.parse(JSON.stringify(append)) },
      /^input\.message\.entries\[0\]\.data: must be a Uint8Array, got an object$/,
    ],
  ];
  for (const [input, message] of cases) refuses(() => step(raft, input as Input, 5), message);
  refuses(() => step(raft, { kind: "tick" }, Number.NaN), /^now: must be a finite number/);
  refuses(() => step(config as never, { kind: "tick" }, 5), /^raft: must be what createRaft/);
  assert.deepEqual(raft, createRaft(config, NOTHING_RESTORED, 0));

  assert.ok(step(raft, { kind: "received", message: append }, 5).ok);
  assert.deepEqual(takeEffects(raft).write?.entries, [entry]);
});

test("a field that the guide doesn't show is refused, such as the one that skips a read's quorum", () => {
  const raft = createRaft(config, NOTHING_RESTORED, 0);
  const cases: readonly (readonly [object, string])[] = [
    [{ kind: "read", id: 1 }, "from"],
    [{ kind: "received", message: append }, "from"],
    [{ kind: "tick" }, "successors"],
    [{ kind: "propose", commands: [] }, "isUrgent"],
    [{ kind: "propose", commands: [] }, "entryKind"],
    [{ kind: "propose", commands: [] }, "forwardedBy"],
    [{ kind: "snapshot-taken", index: 0 }, "time"],
    [{ kind: "snapshot-taken", index: 0 }, "neededAfter"],
    [{ kind: "change-members", voters: [1], learners: [], nodes: [] }, "ifVersion"],
    [{ kind: "transfer" }, "constructor"],
  ];
  for (const [input, name] of cases) {
    const message = RegExp(`^input\\.${name}: is not a field, expected one of kind`);
    refuses(() => step(raft, { ...input, [name]: 3 } as never, 5), message);
  }
  assert.deepEqual(raft, createRaft(config, NOTHING_RESTORED, 0));

  const restored = { ...NOTHING_RESTORED, unloaded: {} as never };
  refuses(() => createRaft(config, restored, 0), /^restored\.unloaded: is not a field/);
});

test("founded refuses voters that are missing, unsorted or repeated", () => {
  const raft = createRaft(makeConfig({ id: 1, members: membersOf([]) }), NOTHING_RESTORED, 0);
  const found = (voters: readonly number[]) => () =>
    step(raft, { kind: "founded", id: 1, members: { ...members, voters } }, 0);
  refuses(found([2, 1, 1]), /^input\.members: ids must be sorted and different$/);
  refuses(found([]), /^input\.members: no voters$/);
  assert.ok(found([1, 2])().ok);
});

test("no driver can change NOTHING_RESTORED, which all members share", () => {
  const { hardState, start, entries } = NOTHING_RESTORED;
  for (const part of [NOTHING_RESTORED, hardState, start, entries]) {
    assert.ok(Object.isFrozen(part));
  }
});

test("each function that takes a member refuses anything else", () => {
  for (const call of [takeEffects, deadlineOf, leaderOf]) {
    for (const value of [undefined, 1, config]) {
      refuses(() => call(value as never), /^raft: must be what createRaft has returned/);
    }
  }
});
