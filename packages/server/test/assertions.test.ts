/** An assertion that fails in one of etcd's methods stops the member, and not only its call. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { InvariantError } from "@holdfast/raft";
import { eventually } from "@holdfast/testkit";
import { withApi } from "./api-scene.ts";
import { LineReader } from "./line-reader.ts";
import { base64, bytes } from "./text.ts";

const BUG = new InvariantError("planted");
const KEY = { key: base64("key") };

function fail(): never {
  throw BUG;
}

test("an assertion that fails in a unary call stops the member, and other errors don't", () =>
  withApi(async ({ node, service, post }) => {
    service.store.reads.stream = () => Promise.reject(new TypeError("not an assertion"));
    assert.deepEqual([(await post("/v3/kv/range", KEY)).status, node.failure], [500, undefined]);
    service.store.reads.stream = fail;
    assert.deepEqual([(await post("/v3/kv/range", KEY)).status, node.failure], [500, BUG]);
  }));

test("an assertion that fails while a watch reads its events stops the member", () =>
  withApi(async ({ node, service, url }) => {
    const reader = await LineReader.open(`${url}/v3/watch`, { create_request: KEY });
    await reader.take(1);
    for (const watch of service.inspector.watchers.keys()) watch.readNow = fail;
    node.apply({ kind: "put", key: bytes("key"), value: bytes("value") });
    await eventually("the member stops", () => node.failure === BUG);
  }));
