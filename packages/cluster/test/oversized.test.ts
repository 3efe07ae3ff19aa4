/** What a member and its callers make of a response that the store hasn't built. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { storeAnswers } from "../src/member/store-bytes.ts";
import { answerOf } from "../src/recipes/store-answer.ts";

const OVERSIZED = { kind: "oversized", bytesMax: 9, hasWritten: true, revision: 2 } as const;

test("sessions keep no oversized response, like members that have built the whole one", () => {
  const { encode } = storeAnswers(() => true);
  assert.equal(encode(OVERSIZED), undefined);
  assert.notEqual(encode({ kind: "compact", revision: 2 }), undefined);
});

test("a caller gets NotDone for an oversized response only if nothing was written", () => {
  assert.throws(() => answerOf("txn", OVERSIZED), { code: "UNKNOWN", message: /was applied/ });
  const unwritten = { ...OVERSIZED, hasWritten: false };
  assert.throws(() => answerOf("txn", unwritten), { code: "NOT_DONE", reason: "too-large" });
});
