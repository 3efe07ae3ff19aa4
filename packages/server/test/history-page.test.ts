/** `POST /history`: what was written to a key, and when it was deleted. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { HistoryPage } from "@holdfast/node";
import { withApi } from "./api-scene.ts";
import { base64, bytes } from "./text.ts";

const KEY = bytes("a");
const REQUEST = { key: base64("a") };

test("the history of a key has its newest changes first, without long values", async () => {
  await withApi(async ({ node, post }) => {
    node.apply({ kind: "put", key: KEY, value: bytes("x".repeat(5000)) });
    node.apply({ kind: "put", key: bytes("b"), value: KEY });
    node.apply({ kind: "delete-range", key: KEY });
    node.apply({ kind: "put", key: KEY, value: bytes("y") });

    const { body } = await post("/history", REQUEST);

    assert.deepEqual(body, {
      compactedRevision: -1,
      changes: [
        { revision: 5, version: 1, bytes: 1, start: base64("y") },
        { revision: 4, version: 0, bytes: 0, start: "" },
        { revision: 2, version: 1, bytes: 5000, start: base64("x".repeat(100)) },
      ],
      more: false,
    });
  });
});

test("the history ends after 20 changes, and where it was compacted", async () => {
  await withApi(async ({ node, post }) => {
    const seen = async (): Promise<object> => {
      const { changes, more } = (await post("/history", REQUEST)).body as HistoryPage;
      return [changes.length, changes.at(-1)?.revision, more];
    };
    for (let at = 0; at < 20; at++) node.apply({ kind: "put", key: KEY, value: KEY });
    assert.deepEqual(await seen(), [20, 2, false]);
    node.apply({ kind: "put", key: KEY, value: KEY });
    assert.deepEqual(await seen(), [20, 3, true]);
    node.apply({ kind: "compact", revision: 20 });
    assert.deepEqual(await seen(), [3, 20, false]);
  });
});

test("the history is refused to callers who may not read the key", async () => {
  await withApi(async ({ node, post }) => {
    node.apply({ kind: "user-add", name: "root", options: { noPassword: true } });
    node.apply({ kind: "role-add", name: "root" });
    node.apply({ kind: "user-grant-role", user: "root", role: "root" });
    node.apply({ kind: "auth-enable" });
    const { status } = await post("/history", REQUEST);
    assert.equal(status, 401);
  });
});
