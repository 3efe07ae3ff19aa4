/**
 * `holdfast wal` and `holdfast snapshot` on the directories that an operator may point them at.
 * They never change anything there.
 */

import assert from "node:assert/strict";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { openDirectoryDisk } from "@holdfast/node";
import { EMPTY, membersOf } from "@holdfast/raft";
import { openWal } from "@holdfast/replica";
import { runCli, Servers, tmpDir, write } from "@holdfast/testkit";
import { runHere } from "./in-process.ts";
import { put } from "./kv-client.ts";
import { contentsOf, flipBitIn, LAST, storeDir } from "./store-scenes.ts";

/** Runs a command on `dir`, and checks that it changes nothing there. */
async function holdfast(
  command: string,
  dir: string,
  ...flags: readonly string[]
): Promise<{ code: number; stdout: string; stderr: string }> {
  const before = contentsOf(dir);
  const result = await runHere([...command.split(" "), dir, ...flags]);
  assert.deepEqual(contentsOf(dir), before, `${command} changed the directory`);
  return result;
}

test("a directory in good order is described on one screen", async (t) => {
  const dir = await storeDir(t);

  const inspected = await holdfast("wal inspect", dir);
  assert.equal(inspected.code, 0, inspected.stderr);
  assert.match(inspected.stdout, /is in good order: a start would continue after entry 60\n/);
  assert.match(inspected.stdout, /\nmember +1, in cluster \d+ with member 1\n/);
  assert.match(inspected.stdout, /\nterm +1, voted for member 1\n/);
  assert.match(inspected.stdout, /\nlog +entries 1 to 60, the last one of term 1\n/);
  assert.match(inspected.stdout, /\nsnapshots +up to entry 25, up to entry 50\n/);
  assert.match(inspected.stdout, /\nwal-0000000000000001.log +8.4 MB\n/);

  const verified = await holdfast("wal verify", dir);
  assert.equal(verified.code, 0, verified.stderr);
  const snapshots = await holdfast("snapshot verify", dir);
  assert.equal(snapshots.code, 0, snapshots.stderr);
  assert.match(snapshots.stdout, /^snapshot-0+19.snap is in good order.*entry 25\n.*entry 50\n$/);
  const table = await holdfast("snapshot inspect", dir);
  assert.match(table.stdout, /\nsnapshot-0+32.snap +\S+ (?:bytes|kB) +50 +1 +\d+ +member 1\n$/);
});

test("the entries of a log are printed one per line, as text or as JSON", async (t) => {
  const dir = await storeDir(t);

  const all = await holdfast("wal dump", dir);
  const lines = all.stdout.trimEnd().split("\n");
  assert.equal(lines.length, LAST);
  assert.equal(lines[0], "1 1 noop");
  assert.equal(lines[1], String.raw`2 1 service \x05\x08`);
  assert.equal(lines[2], String.raw`3 1 command \x05store\x01\x0a\x03key\x12\x07value-3`);

  const some = await holdfast("wal dump", dir, "--from=59", "--to=60", "--json");
  const parsed = some.stdout
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line));
  assert.deepEqual(
    parsed.map(({ index, term, kind }) => [index, term, kind]),
    [
      [59, 1, "command"],
      [60, 1, "command"],
    ],
  );
  assert.equal(
    Buffer.from(parsed[1].data, "base64").toString(),
    "\x05store\x01\x0a\x03key\x12\x08value-60",
  );

  const none = await holdfast("wal dump", dir, "--from=61");
  assert.equal(none.code, 1);
  assert.match(none.stderr, /has no such entry: its log has entries 1 to 60\n$/);
});

test("an entry that changes the members is printed with them", async (t) => {
  const dir = tmpDir(t);
  const disk = await openDirectoryDisk(dir);
  const options = { identity: { nodeId: 1, storeId: 7 }, segmentBytes: 4096, preallocate: false };
  const { wal } = await openWal(disk, options);
  const members = { ...membersOf([1, 2]), learners: [4], version: 1 };
  await wal.append(
    write({ entries: [{ index: 1, term: 1, time: 0, kind: "members", data: EMPTY, members }] }),
  );
  await wal.close();
  await disk.close();
  const { stdout } = await holdfast("wal dump", dir);
  assert.equal(stdout, "1 1 members members 1 and 2, learning: member 4\n");
});

test("a write that a crash has torn is not damage, because a start removes it", async (t) => {
  const dir = await storeDir(t);
  flipBitIn(dir, /^wal-/, `value-${LAST}`);
  // Only the note shows that this write was whole once.
  assert.match((await holdfast("wal verify", dir)).stderr, /but entry 60 was on disk/);
  rmSync(join(dir, "applied.dat"));
  for (const command of ["wal inspect", "wal verify"]) {
    const { code, stdout } = await holdfast(command, dir);
    assert.equal(code, 0);
    assert.match(stdout, /a start would continue after entry 59\n/);
    assert.match(stdout, /ends with an unfinished write \(\d+ bytes\), which a start removes/);
  }
});

test("WAL_DAMAGED a flipped bit in the middle of the log is reported with file, offset and remedy", async (t) => {
  const dir = await storeDir(t);
  const file = flipBitIn(dir, /^wal-/, "value-55");
  const where = new RegExp(
    `damaged at ${file}:\\d+: .*: restore the file, or leave this member down.*holdfast recover DIR`,
  );

  const verified = await holdfast("wal verify", dir);
  assert.equal(verified.code, 1);
  assert.match(verified.stderr, /can't be used, a start would be refused:\n/);
  assert.match(verified.stderr, where);
  const inspected = await holdfast("wal inspect", dir);
  assert.equal(inspected.code, 1);
  assert.match(inspected.stdout, where);
  assert.match(inspected.stdout, /\nlog +readable: entries 1 to 54, the last one of term 1\n/);

  const dumped = await holdfast("wal dump", dir);
  assert.equal(dumped.code, 1);
  assert.match(dumped.stdout, /\n54 1 command .*value-54\n$/);
  assert.match(dumped.stderr, where);
});

test("SNAPSHOT_DAMAGED a damaged snapshot is reported, and whether the node can do without it", async (t) => {
  const dir = await storeDir(t);
  const file = flipBitIn(dir, /\.snap$/, "value-50");
  for (const command of ["wal verify", "snapshot verify", "snapshot inspect"]) {
    const { code, stderr } = await holdfast(command, dir);
    assert.equal(code, 1);
    assert.match(stderr, new RegExp(`Snapshot ${file} is damaged: payload checksum`));
  }
  const { stdout } = await holdfast("wal inspect", dir);
  assert.match(stdout, /can be used, a start would continue after entry 60, but files are damaged/);
  assert.match(stdout, /\nsnapshots +up to entry 25\n/);
});

test("STORE_INCOMPLETE a missing file is named, and the others are still examined", async (t) => {
  const dir = await storeDir(t);
  rmSync(join(dir, "identity.dat"));
  const { code, stdout } = await holdfast("wal inspect", dir);
  assert.equal(code, 1);
  assert.match(stdout, /its file identity.dat is missing: restore the missing files/);
  assert.match(stdout, /\nmember +unknown\nterm +1, .*\nlog +readable: entries 1 to 60/);
});

test("what isn't the directory of a node gets one line that says so", async (t) => {
  const dir = tmpDir(t);
  const [empty, other, file] = ["empty", "other", "file"].map((name) => join(dir, name));
  assert.ok(empty !== undefined && other !== undefined && file !== undefined);
  mkdirSync(empty);
  mkdirSync(other);
  writeFileSync(join(other, "photo.jpg"), "");
  writeFileSync(file, "");
  const node = await storeDir(t);
  const cases: readonly (readonly [string, RegExp])[] = [
    [empty, /\/empty is empty: no member has run on it\n$/],
    [other, /\/other isn't the data directory of a member\n$/],
    [file, /\/file is a file, not a directory\n$/],
    [join(dir, "absent"), /: There is no directory .*\/absent\n$/],
    [dirname(node), /isn't the data directory of a member; did you mean .*\/node\?\n$/],
  ];
  const commands = ["inspect", "verify", "dump"];
  for (const [at, [path, message]] of cases.entries()) {
    const command = commands[at % commands.length] ?? "";
    const { code, stdout, stderr } = await runHere(["wal", command, path]);
    assert.equal(code, 1);
    assert.equal(stdout, "");
    assert.match(stderr, message);
    assert.equal(stderr.split("\n").length, 2, stderr);
  }
});

test("a running node can be inspected; its log can't be verified, but its snapshots can", async (t) => {
  const flags = ["--snapshot-entries=5"];
  const servers = await Servers.start(t, { dir: tmpDir(t), count: 1, flags });
  for (const value of ["a", "b", "c", "d", "e", "f"]) await put(servers.url(1), "key", value);
  const dir = servers.dir(1);

  const inspected = await runHere(["wal", "inspect", dir]);
  assert.equal(inspected.code, 0, inspected.stderr);
  assert.match(inspected.stdout, /^The member is running \(process \d+ on \S+\)/);
  // The no-op, six writes, and what the member has written by itself.
  assert.ok(Number(/\nlog +entries 1 to (\d+)/.exec(inspected.stdout)?.[1]) >= 7, inspected.stdout);
  const verified = await runCli(t, ["wal", "verify", dir]);
  assert.equal(verified.code, 1);
  assert.match(verified.stderr, /is in use by process \d+ on \S+, .*: stop the member first\n$/);
  const snapshots = await runHere(["snapshot", "verify", dir]);
  assert.equal(snapshots.code, 0, snapshots.stderr);

  // The commands have taken no lock and removed nothing.
  await servers.stop(1);
  servers.start(1);
  assert.equal(await servers.leader(), 1);
});
