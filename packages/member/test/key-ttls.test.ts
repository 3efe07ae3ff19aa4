/** When the TTLs of a transaction may enter the log. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { MemberReplica } from "../src/member-calls.ts";
import { inFormat } from "../src/store/admission.ts";

const TXN = { kind: "txn", ttlsMs: [1000] } as const;

function keepsTtls(format: number, voters: readonly number[]): boolean {
  const members = { voters, learners: [], outgoing: [] };
  const replica = { status: () => ({ id: 1, format }), members } as unknown as MemberReplica;
  return inFormat(TXN, replica) === TXN;
}

test("log-time-6: TTLs are left out unless all members are known to read them", () => {
  assert.equal(keepsTtls(6, [1, 2, 3]), true);
  assert.equal(keepsTtls(5, [1, 2, 3]), false);
  assert.equal(keepsTtls(6, []), false, "before the founding");
  assert.equal(keepsTtls(6, [2]), false, "while it joins");
});
