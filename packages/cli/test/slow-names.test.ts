/** Commands with host names, on a mocked DNS (fault:dns-slow). */

import assert from "node:assert/strict";
import dns from "node:dns";
import { isIP } from "node:net";
import { test } from "node:test";
import { freePorts, tmpDir } from "@holdfast/testkit";
import { open } from "holdfast";
import { holdfast } from "./in-process.ts";

/** Longer than a client's attempt to connect. */
const SLOW_MS = 3500;

test("a command waits for a slow name, unless another one works", async (t) => {
  const { lookup } = dns;
  t.mock.method(dns, "lookup", (host: string, ...rest: never[]) => {
    const done: (...answer: unknown[]) => void = rest.at(-1) ?? assert.fail();
    if (isIP(host) !== 0) Reflect.apply(lookup, dns, [host, ...rest]);
    else setTimeout(done, SLOW_MS, null, [{ address: "127.0.0.1", family: 4 }]).unref();
  });
  const log = { debug() {}, info() {}, warn() {}, error() {} };
  await using slow = await open({ dir: tmpDir(t), log });
  await using other = await open({ id: 2, members: { 2: "127.0.0.1:0" }, dir: tmpDir(t), log });
  const named = (name: string): string => slow.status().address.replace("127.0.0.1", name);
  const { address } = other.status();
  const [closed] = await freePorts(1);

  const [listed] = await Promise.all([
    holdfast("member list", `--members=${named("first.test")},${address}`),
    holdfast("member list", `--members=${named("silent.test")},127.0.0.1:${closed}`),
    holdfast("put", "key", "value", `--members=${named("only.test")}`),
  ]);

  assert.match(listed, /^2 /m);
  assert.equal((await slow.kv.get("key"))?.value, "value");
});
