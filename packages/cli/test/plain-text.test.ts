/** The commands print the text of users and their errors as plain text, each on its line. */

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { serve } from "@holdfast/server";
import { eventually, freeAddresses, runCli, startCli, tmpDir } from "@holdfast/testkit";
import { connect, machine, open } from "holdfast";
import { runHere } from "./in-process.ts";

const HOSTILE = "x\nforged\x1b[2J\r\x9b\u2028\u202e\n    at forged (file.js:1:1)";
const log = { debug() {}, info() {}, warn() {}, error() {} };
const fail = (): void => assert.fail(HOSTILE);

function assertPlain(text: string): void {
  assert.match(text, /forged/);
  assert.doesNotMatch(text, /(?![\n\t])[\p{C}\u2028]|^( +at )?forged/mu);
}

test("keys, locks, answers and the error of a member that has stopped", async (t) => {
  const [peer = ""] = await freeAddresses(1);
  const shop = machine({
    state: () => ({}),
    commands: { fail },
    queries: { fail },
    onThrow: "stop",
  });
  const member = await open({ dir: tmpDir(t), members: { 1: peer }, machine: shop, log });
  t.after(() => member.close({ graceMs: 0 }));
  const { address } = await serve(member, { listen: "127.0.0.1:0" });
  const printed = async (...words: string[]): Promise<string> => {
    const { stdout, stderr } = await runHere([...words, `--members=${address}`]);
    assertPlain(stdout + stderr);
    return stdout;
  };
  await member.kv.put(HOSTILE, HOSTILE, { timeoutMs: 60_000 });
  await member.lock(HOSTILE, { ttlMs: 600_000 });
  await printed("get", "--prefix", "x");
  await printed("locks");
  await printed("ask", "fail");
  assert.equal(JSON.parse(await printed("get", "--prefix", "x", "--json"))[0].key, HOSTILE);

  await member.do.fail().catch(() => {});
  await eventually("it has stopped", () => member.status().state === "failed");
  await printed("status");
  assert.ok(
    JSON.parse(await printed("status", "--json")).endpoints[0].status.trouble.includes("forged"),
  );
});

/** The arguments of a server whose machine has this code after its export. */
async function serverWith(t: TestContext, code: string) {
  const [dir, [peer = "", client = ""]] = [tmpDir(t), await freeAddresses(2)];
  const file = join(dir, "machine.mjs");
  const commands = `{ fail() { throw new Error(${JSON.stringify(HOSTILE)}); } }`;
  writeFileSync(
    file,
    `const commands = ${commands};\nexport default { state: () => ({}), commands };\n${code}`,
  );
  const flags = [`--dir=${join(dir, "data")}`, `--peers=1=${peer}`, `--client=http://${client}`];
  return { peer, words: ["serve", "--id=1", ...flags, `--machine=${file}`] };
}

test("the log of a server, and the uncaught error with which it ends", async (t) => {
  const { peer, words } = await serverWith(t, `process.on("SIGUSR2", commands.fail);`);
  const server = startCli(t, words);
  await server.prints(/listens for clients/);
  const shop = machine({ state: () => ({}), commands: { fail } });
  const client = await connect({ members: [peer], machine: shop, log });
  await assert.rejects(client.do.fail().finally(() => client.close()));
  await server.prints(/forged/);
  server.kill("SIGUSR2");
  const { code, stdout, stderr } = await server.ended();
  assert.equal(code, 1);
  for (const text of [stdout, stderr]) assertPlain(text);
  assert.match(stderr, /\n {4}at .*machine\.mjs/);
});

test("the error of a machine that can't be loaded", async (t) => {
  assertPlain((await runCli(t, (await serverWith(t, "commands.fail();")).words)).stderr);
});
