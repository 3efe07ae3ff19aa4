/** The real disk on a file system that refuses what Windows refuses. */

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { test } from "node:test";
import { diskSuite, tmpDir } from "@holdfast/testkit";
import { openDiskOn } from "../src/disk/disk.ts";
import { type FileSystem, nodeFileSystem } from "../src/disk/file-system.ts";

/** An open file can't be replaced. If it is removed, its name stays taken until it is closed. */
function likeWindows(beforeChange = (): void => {}): FileSystem {
  const paths = new Map<number, string>();
  const isOpen = (path: string): boolean => [...paths.values()].includes(path);
  const refusal = Object.assign(new Error("EPERM: operation not permitted"), { code: "EPERM" });
  return {
    ...nodeFileSystem,
    async open(path, flags) {
      if (isOpen(path) && !fs.existsSync(path)) throw refusal;
      const fd = fs.openSync(path, flags);
      paths.set(fd, path);
      return fd;
    },
    async close(fd) {
      paths.delete(fd);
      fs.closeSync(fd);
    },
    async rename(from, to) {
      beforeChange();
      if (isOpen(to)) throw refusal;
      fs.renameSync(from, to);
      for (const [fd, path] of paths) if (path === from) paths.set(fd, to);
    },
    async remove(path) {
      beforeChange();
      fs.unlinkSync(path);
    },
    list: (dir) => [
      ...new Set([...nodeFileSystem.list(dir), ...[...paths.values()].map((one) => basename(one))]),
    ],
  };
}

diskSuite("DirectoryDisk with the rules of Windows", async () => {
  const dir = fs.mkdtempSync(join(tmpdir(), "holdfast-windows-"));
  const disk = await openDiskOn(likeWindows(), dir, undefined, true);
  return { disk, release: () => disk.close().then(() => fs.rmSync(dir, { recursive: true })) };
});

test("wherever the replacement of an open file ends, a start finds one of the two", async (t) => {
  const found: string[] = [];
  for (let changes = 0; changes <= 5; changes++) {
    const dir = tmpDir(t);
    for (const name of ["old", "new"]) fs.writeFileSync(join(dir, name), name);
    let left = changes;
    const dying = likeWindows(() => assert.ok(left-- > 0));
    const disk = await openDiskOn(dying, dir, undefined, true);
    const reader = await disk.open("old");

    await disk.rename("new", "old").catch(() => {});
    await reader.close();
    await disk.close();
    await (await openDiskOn(likeWindows(), dir, undefined, true)).close();

    found.push(`${fs.readdirSync(dir).sort()}: ${fs.readFileSync(join(dir, "old"))}`);
  }
  assert.deepEqual([...new Set(found)], ["new,old: old", "old: new"]);
});

test("a file can be listed and opened at each step of its replacement", async (t) => {
  const dir = tmpDir(t);
  for (const name of ["old", "new"]) fs.writeFileSync(join(dir, name), name);
  const checks: Promise<void>[] = [];
  const watched = likeWindows(() => {
    checks.push(disk.open("old").then((file) => file.close()));
    checks.push(disk.list().then((names) => assert.match(names.join(), /^(new,)?old$/)));
  });
  const disk = await openDiskOn(watched, dir, undefined, true);
  const reader = await disk.open("old");
  t.after(() => reader.close().then(() => disk.close()));

  await disk.rename("new", "old");

  assert.equal((await Promise.all(checks)).length, 10);
});

for (const code of ["EPERM", "EBUSY", "EACCES"]) {
  test(`files are renamed and removed although a scanner holds them, with ${code}`, async (t) => {
    const dir = tmpDir(t);
    for (const name of ["a", "c", "d"]) fs.writeFileSync(join(dir, name), name);
    let tries = 0;
    const scanned = likeWindows(() => {
      if (++tries % 3 !== 0) throw Object.assign(new Error("held"), { code });
    });
    const disk = await openDiskOn(scanned, dir, undefined, true);

    await disk.rename("a", "b");
    await disk.rename("b", "c");
    await disk.remove("d");
    await disk.close();

    assert.deepEqual(fs.readdirSync(dir), ["c"]);
    assert.equal(fs.readFileSync(join(dir, "c"), "utf8"), "a");
  });
}

for (const isAllowed of [true, false]) {
  test(`a directory is flushed through a handle for writing, if that is allowed: ${isAllowed}`, async (t) => {
    const dir = tmpDir(t);
    let [writable, flushes] = [-1, 0];
    const model: FileSystem = {
      ...nodeFileSystem,
      async open(path, flags) {
        const fd = fs.openSync(path, path === dir ? "r" : flags);
        if (path === dir && flags === "r+") writable = fd;
        return fd;
      },
      async sync(fd) {
        if (fd === writable && !isAllowed) throw Object.assign(new Error("no"), { code: "EPERM" });
        if (fd === writable) flushes++;
      },
    };
    const disk = await openDiskOn(model, dir, undefined, true);
    flushes = 0;
    await disk.syncDirectory();
    await disk.close();
    assert.equal(flushes, isAllowed ? 1 : 0);
  });
}
