/**
 * The answers of the HTTP API are those of etcd. `testdata/etcd-answers.jsonl` has requests to the
 * gateway of etcd, and what it answered, line by line. The ids and the term are left out. Those
 * about alarms and auth are from 3.5.30, the others from 3.4.23.
 */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { withApi } from "./api-scene.ts";
import { LineReader } from "./line-reader.ts";

interface Recorded {
  readonly path: string;
  readonly body: object;
  readonly status: number;
  readonly answer: readonly object[];
}

const RECORDED = readFileSync(new URL("../../testdata/etcd-answers.jsonl", import.meta.url), "utf8")
  .trim()
  .split("\n")
  .map((line) => JSON.parse(line) as Recorded);

/** Without what every server has for itself. */
function comparable(line: unknown): unknown {
  const message = line as { result?: { header?: object }; header?: object };
  const { header } = message.result ?? message;
  if (header === undefined) return message;
  const {
    cluster_id: _,
    member_id: __,
    raft_term: ___,
    ...rest
  } = header as Record<string, string>;
  return message.result
    ? { result: { ...message.result, header: rest } }
    : { ...message, header: rest };
}

test("each answer is the one that etcd gives", async () => {
  await withApi(async ({ url }) => {
    for (const { path, body, status, answer } of RECORDED) {
      const what = `${path} ${JSON.stringify(body)}`;
      const reader = await LineReader.open(`${url}/v3/${path}`, body);
      assert.equal(reader.status, status, what);
      assert.deepEqual((await reader.take(answer.length)).map(comparable), answer, what);
      reader.leave();
    }
  });
});

test("text that isn't base64 is refused with the status and code that etcd 3.5.30 gives", async () => {
  const padding = ["=", "==", "YQ=", "YQ===", "YWI==", "YWJj=", "YWJj==", "YQ==YQ==", "YWJjZ"];
  // Node would take only the low byte of U+0161, which is that of "a".
  const letters = ["%%%%", "Y Q==", " YQ==", "YQ\t==", "YWJ\u0161", "YWJ\xe9", "+/-_"];
  await withApi(async ({ post }) => {
    const message = "Field value must be base64 text";
    for (const value of [...padding, ...letters]) {
      const answer = await post("/v3/kv/put", { key: "aw==", value });
      assert.deepEqual(answer, { status: 400, body: { error: message, message, code: 3 } }, value);
    }
    for (const key of ["+/8=", "+/8", "-_8=", "-_8", "+/\r\n8=\n"]) {
      await post("/v3/kv/put", { key });
      const { body } = await post("/v3/kv/deleterange", { key: "+/8=" });
      assert.equal((body as { deleted?: string }).deleted, "1", key);
    }
  });
});
