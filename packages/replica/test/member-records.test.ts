/** The addresses that a leader records, and when a node counts as removed. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { NodeRecord } from "@holdfast/raft";
import { membersOf } from "@holdfast/raft";
import { isRemoved, MemberRecords } from "../src/identity/member-records.ts";
import { isSameAddress } from "../src/identity/same-address.ts";

test("spellings of one address are the same address", () => {
  const groups = [
    ["db1:7101", "DB1.:07101"],
    ["db1:7102"],
    ["10.0.0.1:1", "10.1:1", "012.0.0.0x1:1", "167772161:1", "[::ffff:10.0.0.1]:1"],
    ["10.0.0.2:1", "[::FFFF:a00:2]:1", "[10.0.0.2]:1"],
    ["[fd00::1]:1", "[FD00:0:0:0:0:0:0:0001]:1"],
    ["[fd00:1::]:1"],
    ["[fe80::1%eth0]:1"],
    ["[fe80::1%eth1]:1"],
    ["localhost:1", "127.0.0.1:1"],
    ["localhost:2", "[::1]:2"],
    ["127.0.0.2:1"],
  ];
  for (const group of groups) {
    for (const one of group) {
      const same = groups.flat().filter((other) => isSameAddress(one, other));
      assert.deepEqual(same, group);
    }
  }
  assert.equal(isSameAddress("", ""), false);
});

/** What the leader records if the members at `a:1`, `b:1` and `c:1` announce these hosts. */
function recorded(announced: string): string {
  let nodes: readonly NodeRecord[] = [..."abc"].map((host, at) => {
    return { id: at + 1, storeId: at + 1, name: `n${at + 1}`, address: `${host}:1` };
  });
  const log = { members: { ...membersOf([1, 2, 3]), nodes }, membersIndex: 1, termAt: () => 1 };
  const core = {
    raft: { role: { kind: "leader" }, log, commit: 1, term: 1 },
    now: () => 0,
    step(request: { readonly nodes: readonly NodeRecord[] }) {
      nodes = request.nodes;
      return { ok: true };
    },
  };
  const contacts = { announcedBy: (id: number) => `${announced[id - 1]}:1` };
  const unused = undefined as never;
  new MemberRecords(core as never, contacts as never, 60_000, unused, unused).update();
  return nodes.map(({ address }) => address[0]).join("");
}

test("identity-6 an announced address isn't recorded while another member has it", () => {
  assert.equal(recorded("axc"), "axc");
  assert.equal(recorded("bca"), "bca");
  assert.equal(recorded("aAx"), "abx");
  assert.equal(recorded("xxc"), "abc");
  assert.equal(recorded("bcc"), "abc");
});

test("members-9 a node outside is removed, unless its log is empty or it hears a leader", () => {
  const judge = (voters: number[], role: object, { lastIndex = 9, removedAt = 0 } = {}) => {
    const log = { members: membersOf(voters), membersIndex: 5, lastIndex };
    const config = { id: 3, electionTimeoutMs: 1000 };
    const raft = { role: { kind: "follower", leader: 1, ...role }, log, config, removedAt };
    return isRemoved(raft as never, { now: () => 5000 });
  };
  assert.equal(judge([1, 2, 3], { heardAt: 0 }), false);
  assert.equal(judge([1, 2], { heardAt: 0 }), true);
  assert.equal(judge([1, 2], { heardAt: 4500 }), false);
  assert.equal(judge([1, 2], { leader: 0, heardAt: 5000 }), true);
  assert.equal(judge([1, 2], { leader: 0, heardAt: 0 }, { lastIndex: 0 }), false);
  assert.equal(judge([1, 2, 3], { leader: 0, heardAt: 0 }, { removedAt: 8 }), true);
});
