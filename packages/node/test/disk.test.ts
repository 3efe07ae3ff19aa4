/** The real disk: cases that the conformance suite can't produce on every disk. */

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { after, test } from "node:test";
import { openDirectoryDisk } from "@holdfast/node";
import { DiskError, type DiskErrorCode } from "@holdfast/replica";
import { diskSuite } from "@holdfast/testkit";
import { openDiskOn } from "../src/disk/disk.ts";
import { type FileSystem, nodeFileSystem } from "../src/disk/file-system.ts";
import { shortFileSystem } from "./file-systems.ts";

const scratch = mkdtempSync(join(tmpdir(), "holdfast-disk-"));
after(() => rmSync(scratch, { recursive: true, force: true }));

let count = 0;
const freshDir = (): string => join(scratch, `${++count}`, "deep", "down");
const bytes = (text: string): Uint8Array => new Uint8Array(Buffer.from(text));
const text = (data: Uint8Array): string => Buffer.from(data).toString();

const withCode =
  (code: DiskErrorCode) =>
  (error: unknown): boolean =>
    error instanceof DiskError && error.code === code;

diskSuite("DirectoryDisk", async () => {
  const disk = await openDirectoryDisk(freshDir());
  return { disk, release: () => disk.close() };
});

diskSuite("DirectoryDisk whose file system reads and writes short", async () => {
  const disk = await openDiskOn(shortFileSystem(), freshDir());
  return { disk, release: () => disk.close() };
});

test("a batch of reads joins spans of several files, and ends before one that is cut short", async () => {
  const disk = await openDirectoryDisk(freshDir());
  const [one, other] = [await disk.create("one"), await disk.create("other")];
  one.write(0, bytes("abcdef"));
  other.write(0, bytes("012345"));
  const pair = [
    { file: one, at: 1, end: 3 },
    { file: other, at: 5, end: 6 },
  ];
  assert.equal(await disk.readMany?.(pair), undefined, "a few reads start no thread");
  const many = Array.from({ length: 600 }, () => pair).flat();
  const read = await disk.readMany?.([...many, { file: one, at: 5, end: 7 }, ...pair]);
  // On a busy machine, the batch may end earlier.
  assert.ok(read !== undefined && read.length > 0);
  assert.equal(text(read), "bc5".repeat(600).slice(0, read.length));
  await Promise.all([one.close(), other.close(), disk.close()]);
});

test("openDirectoryDisk: creates the directory with its parents, and opens an existing one", async () => {
  const dir = freshDir();
  const disk = await openDirectoryDisk(dir);
  assert.equal(disk.dir, dir);
  assert.deepEqual(await disk.list(), []);
  await (await disk.create("a")).close();
  await disk.syncDirectory();
  await disk.close();
  const again = await openDirectoryDisk(dir);
  assert.deepEqual(await again.list(), ["a"]);
  await again.close();
});

test("openDirectoryDisk: the path to the directory is durable before the first file, whoever created it", async (t) => {
  if (process.platform === "win32") return t.skip("no way to sync a directory here");
  const dir = freshDir();
  mkdirSync(dir, { recursive: true });
  const paths = new Map<number, string>();
  const synced: (string | undefined)[] = [];
  const fs: FileSystem = {
    ...nodeFileSystem,
    open: async (path, flags) => {
      const fd = await nodeFileSystem.open(path, flags);
      paths.set(fd, path);
      return fd;
    },
    sync: async (fd) => {
      await nodeFileSystem.sync(fd);
      synced.push(paths.get(fd));
    },
  };
  const disk = await openDiskOn(fs, dir);
  for (let at = dir; at !== dirname(at); at = dirname(at))
    assert.equal(synced.shift(), dirname(at));
  await (await disk.create("a")).close();
  await disk.close();
  await (await openDiskOn(fs, dir)).close();
  assert.deepEqual(synced, [], "once is enough");
});

test("openDirectoryDisk: a file at the path is an io error that names it", async () => {
  const path = join(scratch, "file");
  writeFileSync(path, "");
  await assert.rejects(openDirectoryDisk(path), (error) => {
    return withCode("io")(error) && error instanceof Error && error.message.includes(path);
  });
});

test("DirectoryDisk: writes go to the real file, at their positions", async () => {
  const dir = freshDir();
  const disk = await openDirectoryDisk(dir);
  const file = await disk.create("log");
  file.write(4, bytes("later"));
  file.write(0, bytes("ab"));
  assert.equal(file.size, 9);
  assert.equal(text(await file.read(0, 100)), "ab\0\0later");
  await file.sync();
  assert.equal(readFileSync(join(dir, "log"), "latin1"), "ab\0\0later");
  await file.truncate(3);
  assert.equal(file.size, 3);
  assert.equal(text(await file.read(1, 100)), "b\0");
  assert.equal((await file.read(7, 10)).length, 0, "after the end");
  await file.close();
  await disk.close();
});

test("DirectoryDisk: large writes and reads are complete", async () => {
  const disk = await openDirectoryDisk(freshDir());
  const file = await disk.create("big");
  const data = new Uint8Array(9 << 20).map((_, i) => i * 7 + (i >>> 12));
  file.write(1, data);
  const back = await file.read(1, data.length);
  assert.ok(Buffer.from(back.buffer).equals(Buffer.from(data.buffer)));
  await file.close();
  await disk.close();
});

test("DirectoryDisk: directories and lock files are neither listed nor opened", async () => {
  const dir = freshDir();
  const disk = await openDirectoryDisk(dir);
  mkdirSync(join(dir, "sub"));
  writeFileSync(join(dir, "holdfast.lock"), "1");
  await (await disk.create("b")).close();
  await (await disk.create("a")).close();
  assert.deepEqual(await disk.list(), ["a", "b"]);
  for (const name of ["", ".", "..", "../x", "sub/x", "a\0b", "holdfast.lock"]) {
    await assert.rejects(disk.create(name), withCode("io"), name);
  }
  await assert.rejects(disk.open("sub"), withCode("io"));
  await disk.close();
});

test("DirectoryDisk: a missing file is not-found, and removing it does nothing", async () => {
  const disk = await openDirectoryDisk(freshDir());
  await assert.rejects(disk.open("none"), withCode("not-found"));
  await assert.rejects(disk.rename("none", "other"), withCode("not-found"));
  await disk.remove("none");
  await disk.close();
});

test("DirectoryDisk: a full device is no-space", async (t) => {
  if (process.platform !== "linux") return t.skip("needs /dev/full");
  const dir = freshDir();
  const disk = await openDirectoryDisk(dir);
  symlinkSync("/dev/full", join(dir, "full"));
  const file = await disk.open("full");
  assert.throws(() => file.write(0, bytes("x")), withCode("no-space"));
  assert.equal(file.size, 0);
  await file.close();
  await disk.close();
});

test("DiskFile: after a failed sync the file rejects all writes", async (t) => {
  if (process.platform !== "linux") return t.skip("needs /dev/null to refuse fdatasync");
  const dir = freshDir();
  const disk = await openDirectoryDisk(dir);
  symlinkSync("/dev/null", join(dir, "null"));
  const file = await disk.open("null");
  file.write(0, bytes("x"));
  const first: unknown = await file.sync().catch((error: unknown) => error);
  assert.ok(withCode("io")(first));
  const again: unknown = await file.sync().catch((error: unknown) => error);
  assert.equal(again, first, "the same error, not a new attempt");
  assert.throws(
    () => file.write(0, bytes("y")),
    (error) => error === first,
  );
  await assert.rejects(file.truncate(0), (error) => error === first);
  await file.close();
  await disk.close();
});

test("DiskFile: close waits for pending operations, and later ones fail", async () => {
  const disk = await openDirectoryDisk(freshDir());
  const file = await disk.create("a");
  file.write(0, bytes("abc"));
  const [synced, read] = [file.sync(), file.read(0, 3)];
  await Promise.all([file.close(), file.close()]);
  await synced;
  assert.equal(text(await read), "abc");
  assert.throws(() => file.write(0, bytes("x")), withCode("closed"));
  await assert.rejects(file.sync(), withCode("closed"));
  await assert.rejects(file.read(0, 1), withCode("closed"));
  await assert.rejects(file.truncate(0), withCode("closed"));
  await disk.close();
  await assert.rejects(disk.list(), withCode("closed"));
  await assert.rejects(disk.open("a"), withCode("closed"));
  await assert.rejects(disk.syncDirectory(), withCode("closed"));
  await disk.close();
});
