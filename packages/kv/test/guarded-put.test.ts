/** The short form that the library's puts have in the log. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { guardedPutOf, mayBeMark } from "../src/guarded-put.ts";
import { decodeCommand, encodeCommand, encodeGuardedPut } from "../src/protobuf/command.ts";
import type { Command } from "../src/request.ts";

const PUT = { kind: "put", key: Uint8Array.of(0x6b), value: Uint8Array.of(0x76) } as const;
const TXN = { kind: "txn", compare: mayBeMark(PUT.key), failure: [PUT] } as const;
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex");

test("the short form of a put means the transaction that version 0.5 writes", () => {
  const short = encodeGuardedPut(PUT);
  const txn = decodeCommand(short);
  assert.equal(hex(short), "7e0a016b120176");
  assert.equal(
    txn && hex(encodeCommand(txn)),
    "030a09080110041a016b40000a0a080110031a016b3a01220a0a080210031a016b3a01231a0812060a016b120176",
  );
  assert.equal(decodeCommand(short.subarray(0, -1)), undefined);
});

test("no other transaction gets the short form", () => {
  const other = Uint8Array.of(1);
  const fields = [
    { key: other },
    { rangeEnd: other },
    { operand: other },
    { result: "equal" },
    { target: "mod" },
  ];
  const changes = [
    { success: [PUT] },
    { failure: [PUT, PUT] },
    { failure: [{ ...PUT, kind: "range" }] },
    { compare: TXN.compare.slice(0, 2) },
    ...[0, 1, 2].flatMap((at) =>
      fields.map((field) => ({
        compare: TXN.compare.map((one, nth) => (nth === at ? { ...one, ...field } : one)),
      })),
    ),
  ];
  assert.deepEqual(guardedPutOf(structuredClone(TXN)), PUT);
  for (const change of changes)
    assert.equal(guardedPutOf({ ...TXN, ...change } as Command), undefined);
});
