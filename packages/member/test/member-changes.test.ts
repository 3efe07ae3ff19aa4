/** Which directory a number means while a change is in flight. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { joinedId, nameOf } from "@holdfast/replica";
import { idIn, requestOf } from "../src/membership/member-changes.ts";

const [NEW, OLD] = [joinedId(3, 2 ** 33), joinedId(3, 2 ** 34)];
const nodes = [1, 2, NEW, OLD].map((id) => ({
  id,
  storeId: id,
  name: nameOf(Math.min(id, 3)),
  address: `db${Math.min(id, 3)}:2380`,
}));
const base = { outgoing: [], learners: [NEW], goal: [1, 2, NEW], version: 9, nodes };

test("a number means the new directory, not the voter or placeholder that it replaces", () => {
  for (const voters of [
    [1, 2, OLD],
    [1, 2],
  ]) {
    const members = { ...base, voters };
    assert.deepEqual(idIn(members, 3), { to: NEW });
    assert.deepEqual(requestOf(members, { do: "remove", id: 3 }, () => 7).voters, [1, 2]);
  }
});

test("a member that was removed while another one joins can be added again", () => {
  const members = { ...base, voters: [1], learners: [2], goal: [1, 2] };
  const { nodes: after } = requestOf(members, { do: "add", id: 3, address: "db3:2380" }, () => 7);
  assert.deepEqual(
    after.map(({ name }) => name),
    ["n1", "n2", "n3"],
  );
});

test("replacing a member gives up both directories, so a withdrawal doesn't undo that", () => {
  const members = { ...base, voters: [1, 2, OLD] };
  const { nodes: after } = requestOf(members, { do: "replace", id: 3, address: "db9:1" }, () => 7);
  assert.deepEqual(
    after.map(({ storeId, address }) => `${storeId} ${address}`),
    ["1 db1:2380", "2 db2:2380", "0 db9:1", "0 db9:1"],
  );
});
