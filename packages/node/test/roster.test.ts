/** The members as etcd's clients see them. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Roster } from "../src/member/roster.ts";

test("a restored member is listed with its address before the log has it", () => {
  const nodes = [
    { id: 1, storeId: 5, name: "1", address: "" },
    { id: 2, storeId: 6, name: "2", address: "moves-to:2" },
  ];
  const members = { voters: [1, 2], outgoing: [], learners: [], goal: [], nodes, version: 1 };
  const replica = { members, announcedBy: (id: number) => `runs-at:${id}` };
  const listed = new Roster(replica as never, {} as never, "").list();
  assert.deepEqual(
    listed.map(({ address }) => address),
    ["runs-at:1", "moves-to:2"],
  );
});
