/** A range means the same alone and inside any transaction, by gRPC and as JSON. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Operation, RangeRequest } from "@holdfast/kv";
import { type OperationReply, RANGE_REQUEST, TXN_REQUEST } from "@holdfast/kv";
import { COMPACT, PUT, RANGE, TXN } from "@holdfast/server";
import { toBase64 } from "../src/http/request-json.ts";
import { type Scene, withApi } from "./api-scene.ts";
import { bytes } from "./text.ts";

type Range = Extract<Operation, { readonly kind: "range" }>;
type Txn = Extract<Operation, { readonly kind: "txn" }>;

const ALL: Range = { kind: "range", key: bytes("\0"), rangeEnd: bytes("\0") };
/** It makes a transaction go through the log, and changes nothing. */
const WRITE: Operation = { kind: "delete-range", key: bytes("none") };
const FALSE = { key: bytes("none"), target: "version", result: "less", operand: 0 } as const;

const NUMBERS = [-(2 ** 63), -2, -1, 0, 3, 2 ** 32 + 3, 2 ** 63];
const FIELDS = ["revision", "limit", "minModRevision", "maxCreateRevision"] as const;
const ODD: readonly Partial<RangeRequest>[] = [
  ...FIELDS.flatMap((field) => NUMBERS.map((number) => ({ [field]: number }))),
  { revision: -1, rangeEnd: bytes(""), key: bytes("a") },
  { key: bytes("") },
  { sortOrder: "unknown" },
  { sortTarget: "unknown" },
];

/** The range is the first operation of each. */
function transactionsWith(range: Range): readonly Txn[] {
  const inner: Txn = { kind: "txn", compare: [FALSE], failure: [range] };
  return [[range], [inner], [range, WRITE], [inner, WRITE]].map((success) => ({
    kind: "txn",
    success,
  }));
}

async function assertSameByGrpc({ grpc }: Scene, range: Range): Promise<void> {
  const found = (reply: OperationReply | undefined): unknown =>
    reply?.kind === "txn" ? found(reply.responses[0]) : { ...reply, header: undefined };
  const alone = await grpc.call(RANGE, range).then(found, String);
  for (const txn of transactionsWith(range)) {
    assert.deepEqual(await grpc.call(TXN, txn).then(found, String), alone, JSON.stringify(txn));
  }
}

interface Body {
  readonly responses?: readonly { response_txn?: Body; response_range?: Body }[];
}

async function assertSameAsJson({ post }: Scene, range: Range): Promise<void> {
  const found = (body: Body): unknown => {
    const [first] = body.responses ?? [];
    const inner = first?.response_txn ?? first?.response_range;
    return inner ? found(inner) : { ...body, header: undefined };
  };
  const alone = await post("/v3/kv/range", RANGE_REQUEST.toJson(range, toBase64));
  for (const txn of transactionsWith(range)) {
    const { status, body } = await post("/v3/kv/txn", TXN_REQUEST.toJson(txn, toBase64));
    assert.deepEqual([status, found(body as Body)], [alone.status, found(alone.body as Body)]);
  }
}

test("negative, zero and extreme values mean the same, before and after a compaction", () =>
  withApi(async (scene) => {
    for (const key of "abca") await scene.grpc.call(PUT, { kind: "put", key: bytes(key) });
    for (const fields of ODD) await assertSameByGrpc(scene, { ...ALL, ...fields });
    await scene.grpc.call(COMPACT, { kind: "compact", revision: 4 });
    for (const fields of ODD) await assertSameByGrpc(scene, { ...ALL, ...fields });
    for (const revision of NUMBERS) await assertSameAsJson(scene, { ...ALL, revision });
  }));

test("a transaction that only reads is answered during an alarm, as a range is", () =>
  withApi(async ({ grpc, node }) => {
    node.apply({ kind: "alarm", action: "activate", member: 1, type: "corrupt" });
    assert.equal((await grpc.call(RANGE, ALL)).count, 0);
    assert.equal((await grpc.call(TXN, { kind: "txn", success: [ALL] })).succeeded, true);
  }));
