/** Programs of release fc882c7 hear today's marks under the names that their lists have. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { RAFT_MARKS as FORMER_RAFT_MARKS, hearMarks, sometimes } from "@holdfast/raft";
import { REPLICA_MARKS as FORMER_REPLICA_MARKS } from "@holdfast/replica";
import { RAFT_MARKS, REPLICA_MARKS } from "../src/internal.ts";

/** The code of these marks is gone. */
const GONE = /^forwarding:|repeated entries|second candidate|leader's answer|connection to the/;

test("each mark of fc882c7 whose code still exists is heard under its former name", () => {
  const heard = new Set<string>();
  hearMarks((mark) => heard.add(mark));
  for (const { name } of [...RAFT_MARKS, ...REPLICA_MARKS]) sometimes(name);
  hearMarks(undefined);
  const former = [...FORMER_RAFT_MARKS, ...FORMER_REPLICA_MARKS].map(({ name }) => name);
  assert.deepEqual(
    former.filter((name) => !heard.has(name) && !GONE.test(name)),
    [],
  );
});
