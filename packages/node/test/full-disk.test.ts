/** A node on a real file system without space (fault:disk-full), and on a read-only one. */

import assert from "node:assert/strict";
import { execFile, spawnSync } from "node:child_process";
import { type TestContext, test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { missing, tmpDir } from "@holdfast/testkit";

/** Mounts a small file system that only the program sees, and runs it there. */
const IN_SMALL_DISK = 'mount -t tmpfs -o size=32m none "$1" && exec "$2" "$3" "$1"';

const NAMESPACES = ["--user", "--map-root-user", "--mount"];

/** Resolves with the program's output, or skips the test and resolves with undefined. */
async function runOnSmallDisk(t: TestContext, name: string): Promise<string | undefined> {
  const dir = tmpDir(t);
  const mount = ["sh", "-c", 'mount -t tmpfs none "$1"', "sh", dir];
  const { status, stderr } = spawnSync("unshare", [...NAMESPACES, ...mount], { encoding: "utf8" });
  if (status !== 0) return void t.skip(`a small file system isn't possible here: ${stderr}`);

  const scene = fileURLToPath(new URL(name, import.meta.url));
  const program = ["sh", "-c", IN_SMALL_DISK, "sh", dir, process.execPath, scene];
  const { stdout } = await promisify(execFile)("unshare", [...NAMESPACES, ...program]);
  return stdout;
}

test("H12 a node whose disk fills up says so, and goes on without a restart when there is space", {
  skip: missing("unshare", "mount"),
}, async (t) => {
  const stdout = await runOnSmallDisk(t, "full-disk-scene.js");
  if (stdout === undefined) return;

  assert.deepEqual(JSON.parse(stdout), {
    trouble: "has no space left on its disk",
    state: "running",
    isComplete: true,
  });
});

test("space-9 a member with default options stays within a small volume", {
  skip: missing("unshare", "mount"),
}, async (t) => {
  await runOnSmallDisk(t, "small-volume-scene.js");
});

test("a worker that takes over on a full disk says so, and goes on when there is space", {
  skip: missing("unshare", "mount"),
}, async (t) => {
  await runOnSmallDisk(t, "share-full-disk-scene.js");
});

test("a new directory on a read-only file system is refused with that reason", {
  skip: missing("unshare", "mount"),
}, (t) => {
  const dir = tmpDir(t);
  const disk = JSON.stringify(new URL("../src/disk/disk.js", import.meta.url));
  const open = `import(${disk}).then((disk) => disk.openDirectoryDisk(process.argv[1]))`;
  const script = 'mount -t tmpfs -o ro none "$1" && exec "$2" -e "$3" "$1/app/data"';
  const program = ["sh", "-c", script, "sh", dir, process.execPath, open];
  const { stderr } = spawnSync("unshare", [...NAMESPACES, ...program], { encoding: "utf8" });
  if (/unshare|mount:/.test(stderr))
    return t.skip(`a read-only file system isn't possible here: ${stderr}`);

  assert.match(stderr, /Cannot create directory \S+data: EROFS: read-only file system/);
});
