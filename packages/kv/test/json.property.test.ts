/** Random and damaged JSON is read or refused. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { MessageFormatError } from "@holdfast/kv";
import fc, { type Arbitrary } from "fast-check";
import { fromBase64, toBase64 } from "./base64.ts";
import { type AnyMessage, MESSAGES } from "./message-tables.ts";
import { samplesOf } from "./random-messages.ts";

/** Names of all fields, so that random objects have some of them. */
const NAMES = [
  ...new Set(MESSAGES.flatMap(({ fields }) => Object.values(fields).map(({ name }) => name))),
];

const { json: JSON_VALUE } = fc.letrec<{ json: unknown }>((tie) => ({
  json: fc.oneof(
    { maxDepth: 6, depthSize: "medium" },
    fc.constantFrom<unknown>(null, true, 0, 1, 2, 1.5, -1e30, "", "YQ==", "7", "PUT", "é"),
    fc.dictionary(fc.constantFrom(...NAMES), tie("json"), { maxKeys: 4 }),
    fc.array(tie("json"), { maxLength: 3 }),
  ),
}));

test("random JSON and damaged messages are read or refused", () => {
  const damaged = fc
    .tuple(
      samplesOf(MESSAGES),
      fc.nat(),
      fc.constantFrom("", '"', "0", "{", "}", "[", "]", ",", "null"),
    )
    .map(([{ message, value }, position, text]) => {
      const valid = JSON.stringify(message.toJson(value, toBase64));
      const at = position % valid.length;
      return valid.slice(0, at) + text + valid.slice(at + 1);
    });
  const texts: Arbitrary<string> = fc.oneof(
    JSON_VALUE.map((json) => JSON.stringify(json)),
    damaged,
  );
  const outcomes = { read: 0, refused: 0 };
  fc.assert(
    fc.property(texts, (text) => {
      for (const message of MESSAGES) outcomes[isRead(message, text) ? "read" : "refused"] += 1;
    }),
    { numRuns: 1000, seed: 1 },
  );
  assert.ok(outcomes.read > 1000 && outcomes.refused > 1000, JSON.stringify(outcomes));
});

/** What was read can also be encoded. */
function isRead(message: AnyMessage, text: string): boolean {
  try {
    const value = message.fromJson(text, fromBase64);
    assert.ok(message.decode(message.encode(value)), message.name);
    return true;
  } catch (error) {
    if (error instanceof MessageFormatError) return false;
    throw error;
  }
}
