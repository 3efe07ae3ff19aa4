/** What sessions keep of the responses of the store, and what callers get for an oversized one. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Command, Store } from "@holdfast/kv";
import { answerOf, encodeValue } from "@holdfast/library";
import { storeAnswers } from "../src/state/store-answers.ts";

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

test("responses that share their form have the bytes of the codec, whose size ends sessions", () => {
  const key = Uint8Array.of(1);
  const put = { kind: "put", key } as const;
  const never = [{ key, target: "mod", result: "less", operand: 0 } as const];
  let commands: Extract<Command, { kind: "put" | "txn" }>[] = [put, { ...put, prevKv: true }];
  for (let depth = 0; depth < 4; depth++) {
    const wrapped = commands.flatMap((one): typeof commands => [
      { kind: "txn", success: [one] },
      { kind: "txn", success: [{ ...put, key: Uint8Array.of(2 + depth) }, one] },
      { kind: "txn", compare: never, failure: [one] },
      { kind: "txn", success: [{ kind: "range", key }, one] },
    ]);
    commands = [put, { kind: "txn" }, ...wrapped];
    for (const revision of [1, 127, 2 ** 14, 2 ** 52]) {
      const store = new Store();
      if (revision > 1) store.skipTo(revision);
      for (const command of [...commands, { kind: "txn", revoke: 1n } as const]) {
        const response = store.apply(command, 0);
        assert.ok(response !== undefined && response.kind !== "refused");
        const expected = encodeValue(response, { root: "", refusal: "", remedy: "" });
        assert.deepEqual(storeAnswers(() => true).encode(response), expected);
      }
    }
  }
});
