/** The disk for dry runs: it behaves like any disk, but the directory stays as it is. */

import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { openDryDisk, userOf } from "@holdfast/node";
import { diskSuite } from "@holdfast/testkit";
import { lockDirectory } from "../src/disk/directory-lock.ts";

const scratch = mkdtempSync(join(tmpdir(), "holdfast-dry-"));
after(() => rmSync(scratch, { recursive: true, force: true }));

const freshDir = (): string => mkdtempSync(join(scratch, "dir-"));

diskSuite("DryDisk", async () => ({ disk: await openDryDisk(freshDir()) }));

test("openDryDisk: files can be changed, renamed and removed, and the directory stays as it is", async () => {
  const dir = freshDir();
  for (const name of ["a", "b", "c"]) writeFileSync(join(dir, name), `content of ${name}`);
  const disk = await openDryDisk(dir);

  const a = await disk.open("a");
  const untouched = await disk.open("a");
  a.write(0, Buffer.from("CONTENT"));
  await a.truncate(12);
  await disk.rename("b", "d");
  await disk.remove("c");

  assert.deepEqual(await disk.list(), ["a", "d"]);
  assert.equal(Buffer.from(await a.read(0, 99)).toString(), "CONTENT of a");
  assert.equal(Buffer.from(await untouched.read(0, 99)).toString(), "CONTENT of a");
  const d = await disk.open("d");
  assert.equal(Buffer.from(await d.read(8, 99)).toString(), "of b");
  for (const file of [a, untouched, d]) await file.close();
  assert.deepEqual(readdirSync(dir), ["a", "b", "c"]);
  for (const name of ["a", "b", "c"]) {
    assert.equal(readFileSync(join(dir, name), "utf8"), `content of ${name}`);
  }
});

test("openDryDisk: a missing directory is reported as not-found", async () => {
  await assert.rejects(openDryDisk(join(scratch, "absent")), { code: "not-found" });
});

test("userOf: names the process that has locked a directory, and locks nothing itself", async () => {
  const dir = freshDir();
  assert.equal(await userOf(dir), undefined);
  const lock = await lockDirectory(dir);
  const names = readdirSync(dir);
  assert.equal(await userOf(dir), "this process");
  assert.deepEqual(readdirSync(dir), names);
  await lock.release();
  assert.equal(await userOf(dir), undefined);
});
