/** The disk while the application fills libuv's thread pool (fault:pool-full). */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import dns from "node:dns";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, mock, type TestContext, test } from "node:test";
import threads from "node:worker_threads";
import { callAt } from "@holdfast/node";
import { eventually, missing } from "@holdfast/testkit";
import { type Logger, open } from "holdfast";
import { BackgroundCalls, POOL_CALLS } from "../src/disk/background-calls.ts";
import { openDirectoryDisk } from "../src/disk/disk.ts";
import { isWaitingForPool, Marker } from "../src/system/thread-pool.ts";

const log: Logger = { debug() {}, info() {}, warn() {}, error() {} };
/** Too large to be synced on the main thread. */
const LARGE = "x".repeat(8192);
const THREADS = Number(process.env["UV_THREADPOOL_SIZE"] ?? 4);

const root = fs.mkdtempSync(join(tmpdir(), "holdfast-pool-"));
after(() => fs.rmSync(root, { recursive: true, force: true }));
const workers = mock.method(threads, "Worker");
syncBuiltinESMExports();

/** Occupies every thread of the pool with opening a FIFO. Returns a function that frees them. */
function fillPool(t: TestContext): () => Promise<void> {
  const fifo = join(root, "fifo");
  if (!fs.existsSync(fifo)) execFileSync("mkfifo", [fifo]);
  const readers = Array.from({ length: THREADS }, () => POOL_CALLS.open(fifo, "r"));
  const free = async (): Promise<void> => {
    const writer = fs.openSync(fifo, "r+");
    for (const fd of [...(await Promise.all(readers.splice(0))), writer]) fs.closeSync(fd);
    await eventually("the pool is free", () => new Marker().isPrompt);
  };
  t.after(free);
  return free;
}

describe("with a full thread pool", { skip: missing("mkfifo") }, () => {
  test("a member goes on committing", async (t) => {
    await using member = await open({ dir: join(root, "member"), log });
    await member.kv.put("first", LARGE);
    const free = fillPool(t);
    for (const key of ["a", "b", "c"]) await member.kv.put(key, LARGE);
    assert.deepEqual(member.explain(), []);
    await free();
  });

  test("every call to the disk works, and fails as usual", async (t) => {
    const disk = await openDirectoryDisk(join(root, "disk"));
    const free = fillPool(t);
    const file = await disk.create("new");
    file.write(0, Buffer.from(`${LARGE}end`));
    await file.sync();
    await file.close();
    await disk.rename("new", "old");
    await disk.syncDirectory();
    const again = await disk.open("old");
    assert.equal(Buffer.from(await again.read(LARGE.length - 1, 9)).toString(), "xend");
    await again.close();
    await disk.remove("old");
    await assert.rejects(disk.rename("old", "new"), { code: "not-found", message: /ENOENT/ });
    await free();
    await disk.close();
  });

  test("a lookup that waits names the pool", async (t) => {
    t.mock.method(dns, "lookup", () => {});
    fillPool(t);
    await assert.rejects(callAt("a.test:1", { call: "status" }, undefined, 300), {
      message: "a.test:1: the DNS lookup of a.test waits for libuv's full thread pool",
    });
  });

  test("a sync that was overtaken keeps its descriptor and its error (fault:sync-failed)", async (t) => {
    let fail = (_error: Error): void => {};
    const fdatasync = () => new Promise<void>((_, reject) => (fail = reject));
    const calls = new BackgroundCalls({ ...POOL_CALLS, fdatasync });
    const fd = fs.openSync(join(root, "file"), "w");
    const free = fillPool(t);
    await calls.sync("fdatasync", fd);
    await free();
    const later = [calls.sync("fsync", fd), calls.confirm(fd)];
    fail(new Error("EIO"));
    await Promise.all(later.map((sync) => assert.rejects(async () => await sync, /EIO/)));
    await calls.close(fd);

    const other = fs.openSync(join(root, "other"), "w");
    fillPool(t);
    await calls.sync("fdatasync", other);
    await calls.close(other);
    assert.ok(fs.fstatSync(other).isFile());
  });

  test("a member that can't have another thread names the pool, and goes on later", async (t) => {
    await using member = await open({ dir: join(root, "alone"), log });
    await member.kv.put("first", LARGE);
    for (const { result } of workers.mock.calls) await result?.terminate();
    workers.mock.mockImplementation(
      class {
        constructor() {
          throw new Error("Access to this API has been restricted");
        }
      } as never,
    );
    const free = fillPool(t);
    const put = member.kv.put("second", LARGE, { timeoutMs: 30_000 });
    await eventually("it has trouble", () => member.explain().length > 0);
    const sentences = member.explain();
    await free();
    await put;
    assert.match(sentences.join(), /^Member 1 waits for libuv's thread pool.*UV_THREADPOOL_SIZE/);
    assert.equal(isWaitingForPool(), false);
  });
});

test("a claimed pool takes syncs without markers, unless the operator has set its size", () => {
  const program = `import { createHook } from "node:async_hooks";
    import { openSync } from "node:fs";
    import { BackgroundCalls } from "${new URL("../src/disk/background-calls.js", import.meta.url)}";
    import { claimPool } from "${new URL("../src/system/thread-pool.js", import.meta.url)}";
    const fd = openSync(process.argv[1], "w");
    createHook({ init: (_, type) => /REQ/.test(type) && console.log(type) }).enable();
    claimPool();
    await new BackgroundCalls().sync("fdatasync", fd);`;
  const jobsWith = (UV_THREADPOOL_SIZE?: string) => {
    const args = ["--input-type=module", "-e", program, join(root, "claimed")];
    const env = { ...process.env, UV_THREADPOOL_SIZE };
    return execFileSync(process.execPath, args, { env, encoding: "utf8" });
  };
  assert.equal(jobsWith(), "FSREQCALLBACK\n");
  assert.equal(jobsWith("1"), "RANDOMBYTESREQUEST\nFSREQCALLBACK\n");
});
