/** Settings as people write them work like clean ones, or the error names the cause. */

import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { freeMembers, freePorts } from "@holdfast/testkit";
import { ConfigError, connect, fromEnv, open } from "holdfast";

const CLEAN = { HOLDFAST_ID: "2", HOLDFAST_DIR: "my state", HOLDFAST_MEMBERS: "a:7101,b:7101" };
const READ = { id: 2, dir: "my state", members: { 1: "a:7101", 2: "b:7101" } };
const FORMS = [
  "_\r",
  "_\r\n",
  " _ ",
  '"_"',
  "'_'",
  ' "_"\r',
  "“_”",
  "\ufeff_",
  "_\u00a0",
  "_\u200b",
];

function inScratch(t: TestContext): void {
  const [before, dir] = [process.cwd(), mkdtempSync(join(tmpdir(), "holdfast-settings-"))];
  process.chdir(dir);
  t.after(() => {
    process.chdir(before);
    rmSync(dir, { recursive: true, force: true });
  });
}

test("what surrounds a variable doesn't count", () => {
  for (const [name, value] of Object.entries(CLEAN)) {
    for (const form of FORMS) {
      assert.deepEqual(fromEnv({ ...CLEAN, [name]: form.replace("_", value) }), READ, form);
    }
    assert.deepEqual(fromEnv({ ...CLEAN, [name]: undefined, [`\ufeff${name}`]: value }), READ);
  }
});

test("HOLDFAST_PRIORITY is optional, and a whole number up to 100", () => {
  assert.equal(fromEnv({ HOLDFAST_PRIORITY: " 0 " }).priority, 0);
  assert.deepEqual(fromEnv({ HOLDFAST_PRIORITY: "" }), { id: 1, dir: "data" });
  for (const HOLDFAST_PRIORITY of ["-1", "101", "1.5", "high", "0x1"]) {
    assert.throws(() => fromEnv({ HOLDFAST_PRIORITY }), /HOLDFAST_PRIORITY: must be .* 0 to 100/);
  }
});

test("a list of members may be written in many ways", () => {
  for (const HOLDFAST_MEMBERS of [
    "a:7101,b:7101,",
    '"a:7101,b:7101,"',
    '"a:7101", "b:7101"',
    "a:7101\r\n\r\nb:7101\r\n",
    "a:7101,\n  b:7101",
    "2 = b:7101, 1 = 'a:7101'",
    "http://a:7101/,tcp://b:7101",
  ]) {
    assert.deepEqual(fromEnv({ ...CLEAN, HOLDFAST_MEMBERS }), READ, HOLDFAST_MEMBERS);
  }
});

test("what is ambiguous is refused with its cause, and with invisible characters shown", () => {
  for (const [HOLDFAST_MEMBERS, message] of [
    ["a:7101,,b:7101", /has an empty item at position 2/],
    ["a:7101 b:7101", /put commas between addresses$/],
    ["a:7101;b:7101", /put commas between addresses$/],
    ['"a:7101,b:7101', /remove the quotes$/],
    ["https://a:7101", /leave out https:/],
    ["::1:7101", /IPv6 address in brackets$/],
    ["a\u200b:7101", /got "a\\u200b:7101"$/],
    ["a:7101,a:7101/", /gives members 1 and 2 the same address$/],
    ["2=a:7101,b:7101", /has member 2 twice$/],
  ] as const) {
    const expected = { code: "HOLDFAST_CONFIG", message };
    assert.throws(() => fromEnv({ ...CLEAN, HOLDFAST_MEMBERS }), expected);
  }
  assert.throws(() => fromEnv({ ...CLEAN, HOLDFAST_ID: "1\t2" }), { message: /got "1\\t2"$/ });
});

test("a carriage return inside a value is named as the cause, and no secret is shown", async (t) => {
  inScratch(t);
  const numbers = { HOLDFAST_BACKUP_KEEP: "2", HOLDFAST_BACKUP_EVERY_MS: "9" };
  const all = { ...CLEAN, ...numbers, HOLDFAST_PRIORITY: "1", HOLDFAST_BACKUP_DIR: "backups" };
  for (const [name, value] of Object.entries(all)) {
    // The second is what `node --env-file` makes of lines that end with a carriage return.
    for (const rest of ["\rPASSWORD=secret", "PASSWORD=secretHOLDFAST_ID=1"]) {
      const message = new RegExp(`^${name}: (?!.*secret).*stray carriage return`);
      assert.throws(() => fromEnv({ ...all, [name]: value + rest }), { message });
    }
  }
  const swallowed = { PORT: "3000\rHOLDFAST_DIR=state\r" };
  assert.throws(() => fromEnv(swallowed), { message: /^PORT: has a stray carriage return/ });
  for (const call of [
    () => open({ dir: "state\rPORT=1" }),
    () => open({ dir: "state", members: { 1: "a:7101\rPORT=1" } }),
    () => open({ dir: "state", backup: { dir: "backups\rPORT=1" } }),
    () => connect({ members: ["a:7101\rPORT=1"] }),
  ]) {
    await assert.rejects(call, { code: "HOLDFAST_CONFIG", message: /stray carriage return/ });
  }
  assert.deepEqual(readdirSync("."), []);

  await (await open({ dir: "made" })).close();
  renameSync("made", "old\rname");
  assert.throws(() => fromEnv({ HOLDFAST_DIR: "old\rname" }), /stray carriage return/);
});

test("HOLDFAST_DIR alone is a cluster of one, whose first start says so", async (t) => {
  inScratch(t);
  const warnings: string[] = [];
  const warn = (_fields: object, text: string) => void warnings.push(text);
  const log = { debug() {}, info() {}, warn, error: warn };
  for (const env of [{}, {}, { HOLDFAST_DIR: "state" }, { HOLDFAST_DIR: "state\r" }]) {
    await (await open({ ...fromEnv(env), log })).close();
  }
  await (await open({ dir: "asked-for", log })).close();

  assert.deepEqual(readdirSync(".").sort(), ["asked-for", "data", "state"]);
  assert.equal(warnings.length, 2);
  assert.match(`${warnings[0]}`, /^has founded a cluster of one in \S+data, .*MEMBERS\)$/);
  assert.match(`${warnings[1]}`, / in \S+state, .* doesn't use the data in \.\/data$/);
});

test("a member of three that has only HOLDFAST_DIR left doesn't start", async (t) => {
  inScratch(t);
  const members = await freeMembers(3);
  const all = await Promise.all([1, 2, 3].map((id) => open({ id, members, dir: `${id}` })));
  await Promise.all(all.map((member) => member.kv.get("key")));
  await Promise.all(all.map((member) => member.close()));

  for (const id of [1, 2]) {
    const message = new RegExp(`^HOLDFAST_MEMBERS: is not set, but ${id} belongs to member ${id} `);
    assert.throws(() => fromEnv({ HOLDFAST_DIR: `${id}` }), { message });
  }
});

test("nor does the first member of a cluster that has grown from one", async (t) => {
  inScratch(t);
  const members = await freeMembers(2);
  await (await open({ dir: "1" })).close();
  const first = await open({ id: 1, members, dir: "1" });
  await first.members.add(2, members[2] ?? "");
  const second = await open({ id: 2, members, dir: "2" });
  while (first.members.list().some(({ part }) => part !== "voter")) await second.kv.put("a", "b");
  await Promise.all([first.close(), second.close()]);

  await assert.rejects(
    open(fromEnv({ HOLDFAST_DIR: "1" })),
    /directory belongs to a larger cluster/,
  );
});

test("a wrong argument of a call is a ConfigError, which programs can import", async (t) => {
  inScratch(t);
  await using member = await open({ dir: "state" });
  await assert.rejects(member.lock(""), ConfigError);
});

test("empty variables are refused, also if a cluster of one is in ./data", async (t) => {
  inScratch(t);
  await (await open(fromEnv({}))).close();
  const all = { HOLDFAST_ID: "", HOLDFAST_DIR: '""', HOLDFAST_MEMBERS: "\r" };
  for (const env of [all, { HOLDFAST_DIR: "" }, { ...CLEAN, HOLDFAST_MEMBERS: " " }]) {
    assert.throws(() => fromEnv(env), { message: /^HOLDFAST_\w+: is empty: set all/ });
  }
});

test("a directory with an odd name is never made, and one that exists is never passed over", async (t) => {
  inScratch(t);
  await (await open({ dir: '"state"\r' })).close();
  assert.deepEqual(readdirSync("."), ["state"]);

  for (const form of FORMS) {
    const dir = form.replace("_", "state");
    renameSync("state", dir);
    await assert.rejects(open({ dir }), {
      message: /^dir: stands for state, but .* exists: rename/,
    });
    assert.deepEqual(readdirSync("."), [dir]);
    renameSync(dir, "state");
  }
});

test("options are read like variables, and a client finds its members in the environment", async (t) => {
  inScratch(t);
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  await using member = await open({ dir: "state", members: { 1: ` http://${address}/\r` } });
  await member.kv.put("key", "value");
  assert.equal(member.members.list()[0]?.address, address);

  const steps = await member.members.plan({ do: "replace", id: 1, address: "http://b:7101/" });
  assert.ok(steps.length > 0);

  await using byOption = await connect({ members: [`"${address},"`] });
  process.env["HOLDFAST_MEMBERS "] = `1=${address},`;
  t.after(() => delete process.env["HOLDFAST_MEMBERS "]);
  await using byVariable = await connect();

  for (const { kv } of [byOption, byVariable]) assert.equal((await kv.get("key"))?.value, "value");
});
