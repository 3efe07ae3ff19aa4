/** `holdfast state` and `holdfast do`, which have none of the application's code. */

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { type StateChunk, streamAt } from "@holdfast/node";
import { CertificateAuthority, freePorts } from "@holdfast/testkit";
import { machine, open } from "holdfast";
import { openNode } from "holdfast/replica";
import { holdfast, runHere } from "./in-process.ts";

const log = { debug() {}, info() {}, warn() {}, error() {} };
const dir = mkdtempSync(join(tmpdir(), "holdfast-state-"));
const [address = "", other = "", absent = ""] = (await freePorts(3)).map(
  (port) => `127.0.0.1:${port}`,
);
const positive = {
  "~standard": {
    types: undefined as { input: number; output: number } | undefined,
    validate: (value: unknown) =>
      Number(value) > 0 ? { value: Number(value) } : { issues: [{ message: "must be positive" }] },
  },
};
const shop = machine({
  state: () => ({
    total: 0,
    users: new Map([["a.b\x1b\x9b", { tags: new Set(["x"]), photo: Uint8Array.of(255) }]]),
    orders: new Map<unknown, unknown>()
      .set(7, [2n ** 70n])
      .set("7", Number.NaN)
      .set(8n, undefined),
    text: "",
  }),
  commands: {
    add: (state, amount: number) => (state.total += amount),
    fill(state, length: number): void {
      state.text = "x".repeat(length);
    },
  },
  queries: { all: (state) => state },
  inputs: { add: positive },
});
const member = await open({ dir: join(dir, "app"), members: { 1: address }, machine: shop, log });
process.env["HOLDFAST_MEMBERS"] = address;
after(async () => {
  await member.close({ graceMs: 0 });
  rmSync(dir, { recursive: true, force: true });
});

test("state prints the same JSON as ask, or the part at a path", async () => {
  assert.equal(await holdfast("state", "--json"), await holdfast("ask", "all", "--json"));
  for (const [path, text] of Object.entries({
    'users["a.b\\u001b\\u009b"].tags': '[\n  "x"\n]',
    ".orders[7].0": `"${2n ** 70n}"`,
    '["orders"]["7"]': '"NaN"',
    "orders.8": "null",
    "['orders']['7']": '"NaN"',
  })) {
    assert.equal(await holdfast("state", path), `${text}\n`);
  }
});

test("a wrong path says what there is instead", async () => {
  for (const [path, code, message] of [
    ["__proto__", 3, /The state has no "__proto__": its keys are total, users, orders, text\n/],
    ["users.a.b", 3, /users has no "a": .* write a key with dots as/],
    ["total.x", 3, /total has no "x": it is 0/],
    ["total[NaN]", 3, /total has no "NaN"/],
    ["users[", 2, /The path must be like/],
    ['users["\\x"]', 2, /The path must be like/],
  ] as const) {
    const ended = await runHere(["state", path]);
    assert.deepEqual([ended.code, ended.stdout], [code, ""]);
    assert.match(ended.stderr, message);
  }
});

test("do runs a command through its validator", async () => {
  assert.equal(await holdfast("do", "add", '"5"'), "5\n");
  await assert.rejects(holdfast("do", "add", "-1"), { message: "input: must be positive" });
  await assert.rejects(holdfast("do", "all"), /has no command "all"/);
  assert.equal(await holdfast("do", "fill", "0"), "");
  assert.equal(await holdfast("state", "total"), "5\n");
});

test("do runs a command once for an idempotency key", async () => {
  const key = ["--idempotency-key", "ticket-42", "--remember-ms", "60000"];
  const first = await holdfast("do", "add", "1", ...key);
  assert.equal(await holdfast("do", "add", "1", ...key), first);
  assert.equal(await holdfast("state", "total"), first);
  await assert.rejects(holdfast("do", "add", "2", ...key), /has been used with another input/);
  assert.notEqual(await holdfast("do", "add", "2", ...key, "--scope", "bob"), first);
  await assert.rejects(holdfast("do", "add", "1", ...key.slice(0, 2)), /--remember-ms/);
  await assert.rejects(holdfast("do", "add", "1", ...key.slice(2)), /needs --idempotency-key/);
});

test("do refuses a whole number that JSON would round", async () => {
  const id = "12345678901234567891";
  await assert.rejects(holdfast("do", "add", `{"id":${id}}`), /would become 12345678901234567000/);
  for (const json of [`"-${id}"`, `-0.${id}`, "-12345678901234567000"])
    await assert.rejects(holdfast("do", "add", json), /must be positive/);
});

test("do and ask without a name list what there is", async () => {
  assert.equal(await holdfast("do"), "command  validator\nadd      yes\nfill     no\n");
  assert.equal(await holdfast("ask", "--json"), '[{"name":"all","hasValidator":false}]\n');
});

test("commands run while a reader waits, and the reader learns of them", async () => {
  await member.do.fill(2_000_000);
  const seen: boolean[] = [];
  for await (const { hasChanged } of streamAt<StateChunk>(address, { call: "state", path: [] })) {
    if (seen.push(hasChanged) === 1) await member.do.add(1);
  }
  assert.deepEqual([seen[0], seen.at(-1)], [false, true]);
  await member.do.fill(0);
});

test("with TLS, they all need a certificate", async (t) => {
  const tls = new CertificateAuthority(dir).sign("all");
  const secured = await open({ dir: join(dir, "tls"), machine: shop, tls, log });
  t.after(() => secured.close());
  const at = `--members=${secured.status().address}`;
  const flags = [`--tls-certificate=${tls.certificateFile}`, `--tls-key=${tls.keyFile}`];
  for (const [name = "", ...args] of [["state"], ["do"], ["do", "add", "1"]]) {
    await assert.rejects(holdfast(name, ...args, at), /it uses TLS/);
    await holdfast(name, ...args, at, ...flags, `--tls-ca=${tls.caFile}`);
  }
});

test("a member that refuses says why, and the next one is asked", async (t) => {
  const bare = { apply() {}, snapshot: () => [], async restore() {} };
  const peers = { 1: other, 2: absent };
  const node = await openNode({
    id: 1,
    dir: join(dir, "bare"),
    listen: other,
    peers,
    machine: bare,
    log,
  });
  t.after(() => node.close());
  for (const name of ["state", "do", "ask"]) {
    await assert.rejects(
      holdfast(name, `--members=${other},${absent}`),
      /was opened with openNode/,
    );
    await holdfast(name, `--members=${other},${address}`);
  }
  const saved = await holdfast(
    "snapshot save",
    join(dir, "a.snap"),
    `--members=${other},${address}`,
  );
  assert.match(saved, /^Saved /);
});
