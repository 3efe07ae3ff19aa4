/** The real disk on a file system that fails: each call in turn, with each possible error. */

import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { openDirectoryDisk } from "@holdfast/node";
import { DiskError, type DiskErrorCode } from "@holdfast/replica";
import { eventually } from "@holdfast/testkit";
import { openDiskOn } from "../src/disk/disk.ts";
import type { FileSystem } from "../src/disk/file-system.ts";
import { type Call, failingFileSystem } from "./file-systems.ts";

const scratch = mkdtempSync(join(tmpdir(), "holdfast-failures-"));
after(() => rmSync(scratch, { recursive: true, force: true }));

const OPENS: readonly Call[] = ["open", "openSync", "list"];

interface Fault {
  readonly errno: string;
  /** The disk's error code, or undefined if the disk must handle the failure. */
  readonly code: DiskErrorCode | undefined;
  /** Calls that can fail with it. Default all. */
  readonly calls?: readonly Call[];
}

const FAULTS: readonly Fault[] = [
  { errno: "EIO", code: "io" },
  {
    errno: "ENOSPC",
    code: "no-space",
    calls: ["open", "write", "truncate", "sync", "syncData", "makeDirectory", "rename"],
  },
  { errno: "EMFILE", code: undefined, calls: OPENS },
  { errno: "ENFILE", code: undefined, calls: OPENS },
  // libuv retries all other calls.
  { errno: "EINTR", code: undefined, calls: ["read"] },
];

for (const { errno, code, calls } of FAULTS) {
  const end =
    code === undefined ? "nothing fails" : `one method fails with ${code}, and nothing stays open`;
  test(`DirectoryDisk: if any one call fails with ${errno}, ${end}`, async (t) => {
    const before = openDescriptors();
    let failAt = 1;
    for (let hit: Call | undefined = "open"; hit !== undefined; failAt++) {
      hit = undefined;
      let seen = 0;
      const fs = failingFileSystem((call) => {
        if (calls?.includes(call) === false || ++seen !== failAt) return undefined;
        hit = call;
        return errno;
      });
      const failures = await useAll(fs, join(scratch, `${errno}-${failAt}`, "deep"));
      for (const failure of failures) {
        assert.ok(failure instanceof DiskError, `${hit} at ${failAt}: ${String(failure)}`);
        assert.equal(failure.code, code, `${hit} at ${failAt}: ${failure.message}`);
      }
      // The disk works without its reserve of descriptors, which it opens and closes synchronously.
      const isSilent = code === undefined || hit === undefined || /Sync$/.test(hit);
      assert.equal(failures.length, isSilent ? 0 : 1, `${hit} at ${failAt}: ${failures.join()}`);
      // The thread that has rewritten the mark ends in the background.
      const isClosed = () => openDescriptors().join() === before.join();
      await eventually(`all is closed after ${hit} at ${failAt}`, isClosed);
    }
    t.diagnostic(`${failAt - 2} calls`);
    assert.ok(failAt > (errno === "EINTR" ? 1 : 5));
  });
}

/** Uses every method until one fails, then closes everything. Returns the errors. */
async function useAll(fs: FileSystem, dir: string): Promise<readonly unknown[]> {
  const failures: unknown[] = [];
  const open: { close(): Promise<void> }[] = [];
  try {
    const disk = await openDiskOn(fs, dir);
    open.push(disk);
    const file = await disk.create("log.tmp");
    open.push(file);
    file.write(0, Uint8Array.of(1, 2, 3, 4));
    await twice(() => file.sync());
    await disk.rename("log.tmp", "log");
    await twice(() => disk.syncDirectory());
    const again = await disk.open("log");
    open.push(again);
    await again.truncate(3);
    assert.deepEqual([...(await again.read(0, 9))], [1, 2, 3]);
    assert.deepEqual(await disk.list(), ["log"]);
    await disk.remove("log");
  } catch (error) {
    failures.push(error);
  }
  for (const one of open.reverse()) await one.close().catch((error) => failures.push(error));
  await (await openDirectoryDisk(dir)).close();
  return failures;
}

/**
 * After a failed sync, every later one must fail, as the state on disk is unknown
 * (fault:sync-failed).
 */
async function twice(sync: () => Promise<void>): Promise<void> {
  await sync().catch(async (error) => {
    await assert.rejects(sync(), (again) => again === error);
    throw error;
  });
}

function openDescriptors(): readonly string[] {
  return process.platform === "linux" ? readdirSync("/proc/self/fd") : [];
}
