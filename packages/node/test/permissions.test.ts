/** The files of a member are closed to other users, and a start on another user's says so. */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import {
  chmodSync,
  chownSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { promisify } from "node:util";
import { installedUrl, missingSetuid } from "@holdfast/testkit";
import { nodeFileSystem } from "../src/disk/file-system.ts";
import { namingOwner } from "../src/disk/permissions.ts";
import { type Logger, open } from "../src/index.ts";

const isWindows = process.platform === "win32";
const NOBODY = 65_534;
const home = mkdtempSync(join(tmpdir(), "holdfast-permissions-"));
after(() => rmSync(home, { recursive: true, force: true }));
process.umask(0);

const modeOf = (path: string): string => (statSync(path).mode & 0o777).toString(8);

async function warningsOfStart(dir: string): Promise<readonly string[]> {
  const lines: string[] = [];
  const warn: Logger["warn"] = (fields, text) => {
    if ("event" in fields && fields.event === "open-directory") lines.push(text);
  };
  await using member = await open({ dir, log: { debug() {}, info() {}, warn, error() {} } });
  await member.kv.put("key", "value");
  return lines;
}

test("an open directory gets one warning, and stays as it is", { skip: isWindows }, async () => {
  const dir = join(home, "open");
  assert.deepEqual(await warningsOfStart(dir), []);
  for (const mode of ["755", "750", "701"]) {
    chmodSync(dir, mode);
    assert.deepEqual(await warningsOfStart(dir), [
      `keeps its data in ${dir}, which is open to other users (mode ${mode}): close it with chmod 700 ${dir}`,
    ]);
    assert.equal(modeOf(dir), mode);
  }
});

test("a file that is created with a spare descriptor is closed too", { skip: isWindows }, () => {
  const path = join(home, "spare");
  nodeFileSystem.closeSync(nodeFileSystem.openSync(path, "w+"));
  assert.equal(modeOf(path), "600");
});

test("only a denied access to what another user owns names that user", { skip: isWindows }, () => {
  const dir = join(home, "named");
  mkdirSync(dir);
  const { uid } = statSync(dir);
  const failure = (code: string): Error =>
    new Error("No", { cause: Object.assign(new Error(code), { code }) });
  const denied = failure("EACCES");
  const full = failure("ENOSPC");
  const said = (at: string): string => (namingOwner(denied, at, uid + 1) as Error).message;
  const whose = `belongs to user ${uid}, but this process runs as user ${uid + 1}`;
  const remedy = `start it as that user, or run chown -R ${uid + 1} ${dir}`;

  assert.equal(namingOwner(denied, dir, uid), denied);
  assert.equal(namingOwner(full, dir, uid + 1), full);
  assert.equal(said(dir), `No. ${dir} ${whose}: ${remedy}`);
  assert.ok(said(join(dir, "new")).startsWith(`No. ${dir} ${whose}: create ${dir}/new for`));
  writeFileSync(join(dir, "file"), "");
  assert.equal(said(dir), `No. ${dir}/file ${whose}: ${remedy}`);
});

/** The error of a start by a process that isn't root. */
async function startAsNobody(dir: string): Promise<string> {
  const program = `
    const { open } = await import(${JSON.stringify(installedUrl("holdfast"))});
    process.setgid(${NOBODY});
    process.setuid(${NOBODY});
    await open({ dir: process.argv[1] }).then((one) => one.close(), (error) => console.log(error.message));`;
  const flags = ["--input-type=module", "-e", program, dir];
  return (await promisify(execFile)(process.execPath, flags)).stdout;
}

// Only root can give files away. The test above covers the message for other users.
test("a start on files of root names both users, and works after the remedy", {
  skip: missingSetuid(),
}, async () => {
  const dir = join(home, "foreign");
  chmodSync(home, 0o711);
  await warningsOfStart(dir);
  const log = readdirSync(dir).find((name) => name.startsWith("wal")) ?? assert.fail("no log");
  const all = [dir, ...readdirSync(dir).map((name) => join(dir, name))];

  for (const foreign of [dir, join(dir, "identity.dat"), join(dir, log)]) {
    for (const path of all) chownSync(path, path === foreign ? 0 : NOBODY, 0);
    const said = await startAsNobody(dir);
    assert.ok(
      said.includes(`${foreign} belongs to user 0, but this process runs as user ${NOBODY}`),
      said,
    );
    assert.ok(said.includes(`chown -R ${NOBODY} ${dir}`), said);
  }
  for (const path of all) chownSync(path, NOBODY, 0);
  assert.equal(await startAsNobody(dir), "");
});
