/**
 * The comparison with etcd: its format, that it finds a wrong answer, and a short run if etcd is
 * installed.
 */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { Store, type TxnRequest } from "@holdfast/kv";
import { type Ask, Comparison } from "../src/etcd/comparison.ts";
import { Etcd } from "../src/etcd/etcd.ts";
import { callOf } from "../src/etcd/gateway-request.ts";
import { comparable, errorBody, responseBody } from "../src/etcd/gateway-response.ts";
import { type GrpcRequest, watchOf } from "../src/etcd/grpc/grpc-request.ts";
import { storeMode } from "../src/etcd/store-mode.ts";
import { canRun } from "../src/program/etcd.ts";

const MAIN = fileURLToPath(new URL("../src/main.js", import.meta.url));
const A = new Uint8Array([97]);

test("requests have the format of the JSON gateway", () => {
  const txn: TxnRequest = {
    compare: [{ key: A, target: "create", result: "not-equal", operand: 3 }],
    success: [{ kind: "put", key: A, lease: -5n }, { kind: "empty" }],
    failure: [{ kind: "txn", success: [{ kind: "range", key: A, sortOrder: "descend" }] }],
  };
  const { path, body } = callOf({ kind: "txn", ...txn });
  assert.equal(path, "kv/txn");
  const { compare, success, failure } = JSON.parse(body);
  assert.equal(compare[0].key, "YQ==");
  assert.equal(compare[0].target, "CREATE");
  assert.equal(compare[0].result, "NOT_EQUAL");
  assert.equal(compare[0].create_revision, "3");
  assert.equal(success[0].request_put.lease, "-5");
  assert.deepEqual(success[1], {});
  assert.equal(failure[0].request_txn.success[0].request_range.sort_order, "DESCEND");
});

test("a watch has the format of the JSON gateway", () => {
  const { path, body } = callOf({ kind: "watch", key: A, startRevision: 7, noDelete: true });
  assert.equal(path, "watch");
  assert.deepEqual(JSON.parse(body), {
    create_request: { key: "YQ==", start_revision: 7, filters: ["NODELETE"] },
  });
});

test("a permission has the format of the JSON gateway, in requests and in responses", () => {
  const permission = { type: "readwrite", key: A, rangeEnd: A } as const;
  const { path, body } = callOf({ kind: "role-grant-permission", name: "r", permission });
  assert.equal(path, "auth/role/grant");
  const { name, perm } = JSON.parse(body);
  assert.deepEqual(
    [name, perm.permType, perm.key, perm.range_end],
    ["r", "READWRITE", "YQ==", "YQ=="],
  );
  assert.deepEqual(responseBody({ kind: "role-get", revision: 5, permissions: [permission] }), {
    header: { revision: "5" },
    perm: [{ permType: "READWRITE", key: "YQ==", range_end: "YQ==" }],
  });
});

test("inside a transaction, operations before the first change have the revision before", () => {
  const kv = { key: A, value: A, createRevision: 5, modRevision: 5, version: 1, lease: 0n };
  const nothing = { kind: "delete-range", deleted: 0, prevKvs: [] } as const;
  const body = responseBody({
    kind: "txn",
    revision: 5,
    succeeded: false,
    responses: [
      nothing,
      { kind: "txn", succeeded: true, responses: [{ kind: "put", prevKv: undefined }] },
      { kind: "range", kvs: [kv], more: false, count: 1 },
    ],
  });
  const key = { key: "YQ==", value: "YQ==", create_revision: "5", mod_revision: "5", version: "1" };
  assert.deepEqual(body, {
    header: { revision: "5" },
    responses: [
      { response_delete_range: { header: { revision: "4" } } },
      {
        response_txn: {
          header: {},
          succeeded: true,
          responses: [{ response_put: { header: { revision: "5" } } }],
        },
      },
      { response_range: { header: { revision: "5" }, kvs: [key], count: "1" } },
    ],
  });
});

test("what only etcd has isn't compared", () => {
  const header = { cluster_id: "1", member_id: "2", revision: "3", raft_term: "4" };
  const expected = { header: { revision: "3" }, TTL: "5" };
  assert.deepEqual(comparable({ header, TTL: "5" }), expected);
  assert.deepEqual(comparable({ result: { header, TTL: "5" } }), expected);
});

test("a different answer is printed with its seed, and the next sequence gets a new pair", async () => {
  const printed: string[] = [];
  const callsPerEtcd: number[] = [];
  const comparison = new Comparison(
    storeMode(
      async () => {
        const index = callsPerEtcd.push(0) - 1;
        const call = async (): Promise<unknown> => {
          callsPerEtcd[index] = (callsPerEtcd[index] ?? 0) + 1;
          return errorBody("compacted");
        };
        const open = async (): Promise<never> => assert.fail("the first answer is different");
        return { call, open, stop: async () => {} };
      },
      () => new Store(),
    ),
    {
      print: (text) => printed.push(text),
      signal: new AbortController().signal,
    },
  );
  // More than run at the same time.
  await comparison.run(7, 5);
  assert.equal(comparison.differences, 5);
  assert.equal(comparison.requests["delete-range"], 5);
  assert.equal(Math.max(...callsPerEtcd), 1);
  assert.match(printed[0] ?? "", /^Seed 7:\n {2}kv\/deleterange \{.*\n {2}etcd: .*\n {2}store: /);
});

test("without etcd, the command says in one sentence what to install", () => {
  const { status, stderr } = spawnSync(process.execPath, [MAIN, "etcd", "--etcd=/nowhere"]);
  assert.equal(status, 1);
  assert.match(String(stderr), /^npm run etcd: This needs etcd: install it with [^\n]*\n$/);
});

test("a server answers like etcd by gRPC, and a difference in events is noticed", async (t) => {
  if (!canRun("etcd")) return t.skip("no etcd");
  const { grpcMode } = await import("../src/etcd/grpc/grpc-mode.ts");
  const pair = await grpcMode(() => Etcd.start("etcd")).start();
  t.after(() => pair.stop());
  const kinds = new Set<string>();
  const ask: Ask<GrpcRequest> = async (requests) => {
    for (const request of requests) {
      kinds.add(request.kind);
      const answers = await pair.ask(request);
      if (!answers.isEqual) return answers;
    }
    return undefined;
  };
  assert.equal(await pair.run(9, ask), undefined);
  assert.ok(kinds.has("watch") && kinds.has("watch-cancel"));
  // A known difference: only etcd cancels this watch.
  const watch = watchOf({ key: A, startRevision: -1, filters: ["noput"] });
  assert.equal((await ask([watch, { kind: "watch-progress" }]))?.request.kind, "watch-progress");
});

test("the store answers like etcd", (t) => {
  if (!canRun("etcd")) return t.skip("no etcd");
  const { status, stdout } = spawnSync(process.execPath, [MAIN, "etcd", "--sequences=50"]);
  t.diagnostic(String(stdout));
  assert.equal(status, 0);
  assert.match(String(stdout), /^50 sequences, /m);
});
