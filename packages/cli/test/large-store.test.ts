/** A store that is large enough for packs, with the commands for snapshots and with damage. */

import assert from "node:assert/strict";
import {
  cpSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, tmpDir } from "@holdfast/testkit";
import { open } from "holdfast";
import { holdfast, runHere } from "./in-process.ts";

const KEYS = 70;
const log = { debug() {}, info() {}, warn() {}, error() {} };

const MARKED = "a value that is easy to find".padEnd(200, ".");
const valueAt = (nth: number) => Buffer.alloc(1_000_000, `${nth % 10}`);
const packsIn = (dir: string) => readdirSync(dir).filter((name) => name.endsWith(".pack"));

/** Flips a bit in the file with this ending that has `mark`. */
function flip(dir: string, ending: string, mark: string) {
  for (const name of readdirSync(dir).filter((one) => one.endsWith(ending))) {
    const bytes = readFileSync(join(dir, name));
    const at = bytes.indexOf(mark);
    if (at >= 0) return writeFileSync(join(dir, name), bytes.with(at, (bytes[at] ?? 0) ^ 4));
  }
  assert.fail(`no file has ${mark}`);
}

async function valueIn(dir: string, key: string) {
  await using member = await open({ dir, log });
  return (await member.kv.get(key))?.value;
}

async function assertWhole(dir: string, keys: number) {
  await using member = await open({ dir, log });
  for (let nth = 0; nth < keys; nth++) {
    const found = await member.kv.get(`key/${nth}`);
    assert.ok(found !== undefined && valueAt(nth).equals(found.bytes), `${dir}: key ${nth}`);
  }
}

test("a store with packs is backed up, restored, recovered and mended", async (t) => {
  const [home, backups] = [tmpDir(t), tmpDir(t)];
  const at = (name: string) => join(home, name);
  const dir = at("member");
  {
    await using member = await open({ dir, log, snapshot: { everyEntries: 0, everyBytes: 0 } });
    const save = (file: string) =>
      holdfast("snapshot save", at(file), "--peer", member.status().address);
    await member.kv.put("marked\n", MARKED);
    for (let nth = 0; nth < KEYS; nth++) await member.kv.put(`key/${nth}`, valueAt(nth));
    await save("first.snap");
    const first = packsIn(dir);
    await member.kv.put(`key/${KEYS}`, valueAt(KEYS));
    await save("second.snap");
    assert.deepEqual([first.length, packsIn(dir).length], [5, 6]);
    assert.ok(first.every((name) => packsIn(dir).includes(name)));

    truncateSync(join(dir, first[0] ?? ""), 1000);
    await member.kv.put("later", "than the damage");
    await save("mended.snap");
    assert.ok(readdirSync(dir).includes(`${first[0]}.damaged`));
  }
  assert.equal(readFileSync(join(dir, "identity.dat"))[4], 6, "version 0.3 refuses the directory");

  await t.test("a backup is one file", async () => {
    await holdfast("snapshot verify", dir);
    await holdfast("snapshot save", dir, at("offline.snap"));
    assert.equal(statSync(at("offline.snap")).size, statSync(at("mended.snap")).size);
    await holdfast("snapshot restore", at("offline.snap"), at("restored"));
    await assertWhole(at("restored"), KEYS + 1);
  });

  await t.test("a checkpoint that is copied alone is not a backup", async () => {
    const name = readdirSync(dir).findLast((one) => one.endsWith(".snap")) ?? "";
    cpSync(join(dir, name), at("alone.snap"));
    const { code, stderr } = await runHere(["snapshot", "restore", at("alone.snap"), at("no")]);
    assert.equal(code, 1);
    assert.match(stderr, /pack-\w+\.pack .* is missing.* holdfast snapshot save DIR FILE/);
  });

  await t.test("recover reads packs that were set aside", async () => {
    cpSync(dir, at("lost"), { recursive: true });
    for (const name of readdirSync(at("lost"))) {
      renameSync(at(`lost/${name}`), at(`lost/${name}.lost`));
    }
    await holdfast("recover", at("lost"), "--to", at("recovered"), "--confirm");
    await assertWhole(at("recovered"), KEYS + 1);
  });

  await t.test(
    "a flipped bit in the rows of a pack stops neither a backup nor a start",
    async () => {
      cpSync(dir, at("rows"), { recursive: true });
      flip(at("rows"), ".pack", "key/33");

      const verified = await runHere(["snapshot", "verify", at("rows")]);
      await holdfast("snapshot save", at("rows"), at("rows.snap"));

      assert.deepEqual([verified.code, /can still be used/.test(verified.stderr)], [1, true]);
      assert.ok(readFileSync(at("rows.snap")).equals(readFileSync(at("offline.snap"))));
      assert.ok((await valueIn(at("rows"), "key/33")) === valueAt(33).toString());
    },
  );

  await t.test("recover names a damaged key, and drops it only when it is told to", async () => {
    // The log of this directory begins after its snapshot.
    await holdfast("snapshot restore", at("offline.snap"), at("value"));
    await (await open({ dir: at("value"), log })).close();
    flip(at("value"), ".snap", MARKED);
    await assert.rejects(open({ dir: at("value"), log }), /holdfast recover DIR saves/);
    const args = [at("value"), "--confirm", "--to"];

    const refused = await runHere(["recover", ...args, at("left")]);

    assert.equal(refused.code, 1);
    assert.match(refused.stdout, / 1 +[1-9]\d+ +\d +damaged\n/);
    assert.match(
      refused.stdout,
      /will be dropped:\n {2}marked\\\w+\n.*compacted.*\n.*--repair-bits/,
    );
    assert.match(refused.stderr, /Nothing was written.* --drop-damaged --to /);
    assert.ok(!readdirSync(home).includes("left"));
    await holdfast("recover", ...args, at("left"), "--drop-damaged");
    await assertWhole(at("left"), KEYS + 1);
    assert.equal(await valueIn(at("left"), "marked\n"), undefined);
    await holdfast("recover", ...args, at("repaired"), "--repair-bits");
    assert.equal(await valueIn(at("repaired"), "marked\n"), MARKED);
  });

  await t.test("a lone member with a damaged pack names its backup", async () => {
    const options = { dir, log, backup: { dir: backups } };
    const member = await open(options);
    await eventually("it has a backup", () => member.status().backup?.file !== undefined);
    const { file = "" } = member.status().backup ?? {};
    await member.close();
    const packs = packsIn(dir);
    for (const name of packs) truncateSync(join(dir, name), 1000);
    const error = await open(options).catch((thrown) => thrown);
    assert.equal(error.code, "STORE_GAP");
    assert.ok(error.message.includes(`Its newest backup is ${file}`), error.message);
    assert.deepEqual(packsIn(dir), packs);
    const verified = await runHere(["snapshot", "verify", dir]);
    assert.match(verified.stderr, /\.snap can't be used: .*\.pack is damaged/);
    const inspected = await runHere(["wal", "inspect", dir]);
    assert.match(inspected.stdout, /would be refused.*\nIf only values are damaged/s);
    const recovered = await runHere(["recover", dir, "--to", at("none")]);
    assert.match(
      recovered.stdout,
      /\.pack is damaged.* snapshot restore.* rows that can't be read/s,
    );
    await holdfast("snapshot restore", file, at("last"));
    await assertWhole(at("last"), KEYS + 1);
  });
});
