/** The comparison with etcd: that it finds a wrong answer, and a short run if etcd is installed. */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { GrpcClient, PUT } from "@holdfast/server";
import { INSTALLED, missing } from "@holdfast/testkit";
import { Comparison } from "../src/etcd/comparison.ts";
import { Pair } from "../src/etcd/pair.ts";
import { bytes, watchOf } from "../src/etcd/request.ts";
import { type Endpoint, startHoldfast } from "../src/etcd/servers.ts";

const MAIN = join(INSTALLED, "node_modules/@holdfast/campaign/dist/src/main.js");
const key = bytes("a");

/** Writes to one server of a pair, without the other. */
async function put({ url }: Endpoint, value: string): Promise<void> {
  const client = new GrpcClient(url);
  await client.call(PUT, { kind: "put", key, value: bytes(value) });
  client.close();
}

test("a different answer is printed with its seed, and the next sequence gets a new pair", async () => {
  const printed: string[] = [];
  let started = 0;
  const comparison = new Comparison({
    async startEtcd() {
      started++;
      const server = await startHoldfast();
      await put(server, "only here");
      return server;
    },
    isOld: false,
    print: (text) => printed.push(text),
    signal: new AbortController().signal,
  });
  // More than run at the same time.
  await comparison.run(7, 5);
  assert.equal(comparison.differences, 5);
  assert.ok(started >= 5, `${started} pairs`);
  assert.match(printed.join("\n"), /^Seed 7:\n.*"delete-range".*\n {2}etcd: .*\n {2}Holdfast: /m);
});

test("a difference in events is noticed", async (t) => {
  const [one, other] = [await startHoldfast(), await startHoldfast()];
  const pair = new Pair(one.url, other.url, false);
  t.after(async () => {
    pair.close();
    await Promise.all([one.stop(), other.stop()]);
  });
  assert.ok((await pair.ask({ kind: "put", key })).isEqual);
  assert.ok((await pair.ask(watchOf({ key }))).isEqual);
  await Promise.all([put(one, "x"), put(other, "y")]);
  assert.equal((await pair.ask({ kind: "watch-progress" })).isEqual, false);
});

test("without etcd, the command says in one sentence what to install", () => {
  const { status, stderr } = spawnSync(process.execPath, [MAIN, "etcd", "--etcd=/nowhere"]);
  assert.equal(status, 1);
  assert.match(String(stderr), /^npm run etcd: This needs etcd: install it with [^\n]*\n$/);
});

test("a server answers like etcd", { skip: missing("etcd") }, (t) => {
  const args = [MAIN, "etcd", "--sequences=50", "--seed=1"];
  const { status, stdout } = spawnSync(process.execPath, args);
  t.diagnostic(String(stdout));
  assert.equal(status, 0);
  assert.match(String(stdout), /^50 sequences, /m);
});
