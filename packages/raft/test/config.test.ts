/** Options: defaults, ranges, and combinations that are invalid. */

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  ConfigError,
  checkMembers,
  createRaft,
  DEFAULTS,
  makeConfig,
  membersOf,
  NOTHING_RESTORED,
  type RaftConfig,
} from "@holdfast/raft";

const NODE = { id: 1, members: membersOf([1, 2, 3]) };

test("makeConfig adds the defaults, and given values override them", () => {
  const config = makeConfig({ ...NODE, heartbeatMs: 7 });
  assert.deepEqual(config, { ...DEFAULTS, ...NODE, heartbeatMs: 7 });
});

test("an option that is undefined has its default", () => {
  const config = makeConfig({ ...NODE, heartbeatMs: undefined, preVote: undefined });
  assert.deepEqual(config, { ...DEFAULTS, ...NODE });
});

test("by default heartbeats are well within the election timeout, and all safeguards are on (paper §5.6)", () => {
  assert.ok(DEFAULTS.heartbeatMs * 5 <= DEFAULTS.electionTimeoutMs);
  assert.ok(DEFAULTS.preVote && DEFAULTS.checkQuorum && DEFAULTS.noop);
});

const POSITIVE = [
  "electionTimeoutMs",
  "electionTimeoutMaxMs",
  "heartbeatMs",
  "messageBytesMax",
  "windowMessages",
  "windowBytes",
  "retransmitMs",
  "commandBytesMax",
  "uncommittedBytesMax",
] as const;
const FROM_ZERO = ["coalesceMs", "trailingEntries", "trailingBytes"] as const;

for (const field of [...POSITIVE, ...FROM_ZERO]) {
  test(`${field} must be a whole number in its range; the error names field and value`, () => {
    const isFromZero = FROM_ZERO.some((name) => name === field);
    for (const value of [
      -1,
      1.5,
      Number.NaN,
      Number.POSITIVE_INFINITY,
      ...(isFromZero ? [] : [0]),
    ]) {
      assert.throws(
        () => makeConfig({ ...NODE, [field]: value }),
        (error) =>
          error instanceof ConfigError &&
          error.code === "RAFT_CONFIG" &&
          error.name === "ConfigError" &&
          error.field === field &&
          error.message.startsWith(`${field}: must be a`) &&
          error.message.endsWith(`got ${value}`),
        `${field} = ${value}`,
      );
    }
    if (isFromZero) assert.equal(makeConfig({ ...NODE, [field]: 0 })[field], 0);
  });
}

test("id must be a valid node id", () => {
  for (const id of [0, -1, 1.5]) {
    assert.throws(() => makeConfig({ ...NODE, id }), { code: "RAFT_CONFIG", field: "id" });
  }
});

test("the two election timeouts must differ: equal ones split every vote (paper §5.2)", () => {
  const equal = { electionTimeoutMs: 500, electionTimeoutMaxMs: 500 };
  assert.throws(() => makeConfig({ ...NODE, ...equal }), { field: "electionTimeoutMaxMs" });
  makeConfig({ ...NODE, electionTimeoutMs: 500, electionTimeoutMaxMs: 501 });
});

test("heartbeatMs and coalesceMs together must be below the election timeout (paper §5.6)", () => {
  const timeouts = { electionTimeoutMs: 100, electionTimeoutMaxMs: 200 };
  for (const [heartbeatMs, coalesceMs] of [
    [100, 0],
    [90, 10],
    [1, 99],
  ] as const) {
    assert.throws(() => makeConfig({ ...NODE, ...timeouts, heartbeatMs, coalesceMs }), {
      field: "heartbeatMs",
    });
  }
  makeConfig({ ...NODE, ...timeouts, heartbeatMs: 90, coalesceMs: 9 });
});

test("members must be sorted and different node ids, or empty on a node without a cluster", () => {
  for (const voters of [[2, 1], [1, 1], [0, 1], [-3], [1, 2.5]]) {
    assert.throws(() => checkMembers({ ...membersOf([]), voters }), {
      code: "RAFT_CONFIG",
      field: "members",
    });
    assert.throws(() => makeConfig({ id: 1, members: { ...membersOf([]), voters } }), {
      field: "members",
    });
  }
  checkMembers(membersOf([]));
  checkMembers(membersOf([1]));
  checkMembers(membersOf([2, 5, 900]));
});

test("createRaft checks its options too", () => {
  const bad: RaftConfig = { ...DEFAULTS, ...NODE, heartbeatMs: 0 };
  assert.throws(() => createRaft(bad, NOTHING_RESTORED, 0), { code: "RAFT_CONFIG" });
});
