/** `holdfast marks`, and the way out of a store that the marks of `once` have filled. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { connect, storeOf } from "@holdfast/node";
import { freeAddresses, tmpDir } from "@holdfast/testkit";
import { open } from "holdfast";
import { runHere } from "./in-process.ts";

const log = { debug() {}, info() {}, warn() {}, error() {} };
const LEASE = 2n ** 63n - 2n;

async function start(t: TestContext, quotaBytes?: number) {
  const [address = ""] = await freeAddresses(1);
  const member = await open({ dir: tmpDir(t), members: { 1: address }, quotaBytes, log });
  const client = await connect({ members: [address], log });
  t.after(() => client.close().then(() => member.close()));
  const store = storeOf(client);
  await store.execute({ kind: "lease-grant", id: LEASE, ttl: 3600 });
  /** Writes keys as release 0.10 does for marks, and for their copies. */
  const put = (...keys: string[]) => {
    const [value, lease] = [Buffer.from('"web 7"'), LEASE];
    const success = keys.map(
      (key) => ({ kind: "put", key: Buffer.from(key, "latin1"), value, lease }) as const,
    );
    return store.execute({ kind: "txn", success });
  };
  const holdfast = (...words: string[]) =>
    runHere([...words, `--members=${address}`, "--timeout-ms=60000"]);
  return { member, store, put, holdfast };
}

test("marks lists the tasks that are done, and forget takes only those of its prefix", async (t) => {
  const { member, store, put, holdfast } = await start(t);
  await member.once("import", () => {});
  await member.once("order:1", () => {}, { rememberMs: 60_000 });
  await put("\xffonce/order:2", "order:2");
  await member.kv.put("order:3", "data");
  member.schedule("report", { everyMs: 1e9 }, () => {});

  const { stdout: table } = await holdfast("marks");
  assert.match(table, /^import +never +\S+ \d+\norder:1 +with its lease .*\norder:2 .* web 7\n$/m);
  const counted = await holdfast("marks", "forget", "order:");
  assert.match(`${counted.code} ${counted.stderr}`, /^1 .*2 tasks would run again.*--yes/);
  const { stdout } = await holdfast("marks", "forget", "order:", "--yes", "--json");

  assert.deepEqual(JSON.parse(stdout), { forgotten: 2 });
  assert.equal((await store.range({ key: Buffer.from("order:2") })).count, 0);
  const ran = (name: string) => member.once(name, () => {});
  assert.deepEqual(await Promise.all(["import", "order:1", "order:2"].map(ran)), [
    false,
    true,
    true,
  ]);
  for (const slip of [[""], [], ["order:", "--all"]]) {
    const { code, stderr } = await holdfast("marks", "forget", ...slip, "--yes");
    assert.match(`${code} ${stderr}`, /^2 .*PREFIX that isn't empty, or --all/);
  }
  await holdfast("marks", "forget", "--all", "--yes");
  assert.deepEqual(JSON.parse((await holdfast("marks", "--json")).stdout), []);
  assert.deepEqual(
    [(await member.kv.get("order:3"))?.value, (await member.schedules.list()).length],
    ["data", 1],
  );
});

test("a store that marks have filled names them, and has space once they are forgotten", async (t) => {
  const { member, put, holdfast } = await start(t, 1e6);
  const nameOf = (nth: number) => `order:${nth}:`.padEnd(1000, "x");
  for (let nth = 0; nth < 5000; nth += 100)
    await put(...Array.from({ length: 100 }, (_, at) => `\xffonce/${nameOf(nth + at)}`));
  const named = /rememberMs .* 5000 marks with holdfast marks forget/;
  await assert.rejects(member.kv.put("key", "value"), { reason: "no-space", message: named });
  assert.equal(await member.once(nameOf(0), () => assert.fail()), false);

  assert.equal(JSON.parse((await holdfast("marks", "--json")).stdout).length, 5000);
  assert.match(
    (await holdfast("marks", "forget", "order:", "--yes")).stdout,
    /^Forgot 5,?000 tasks/,
  );

  await member.kv.put("key", "value");
});
