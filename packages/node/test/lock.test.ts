/** The lock that prevents a second process on a directory (fault:second-process). */

import assert from "node:assert/strict";
import cluster from "node:cluster";
import { once } from "node:events";
import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
  unlinkSync,
  writeFileSync,
} from "node:fs";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { Worker } from "node:worker_threads";
import { openDirectoryDisk } from "@holdfast/node";
import { missingOnWindows, missingSetuid } from "@holdfast/testkit";
import { claimDirectory } from "../src/disk/directory-claims.ts";
import { lockDirectory } from "../src/disk/directory-lock.ts";
import { firstOutput, holder, inUse, kill, moduleUrl, start, takeLock } from "./lock-processes.ts";

const scratch = mkdtempSync(join(tmpdir(), "holdfast-lock-"));
after(() => rmSync(scratch, { recursive: true, force: true }));

const skip = missingOnWindows("Unix sockets in directories");
const freshDir = (): string => mkdtempSync(join(scratch, "dir-"));

test("lock: a second lock in the same process is rejected until the first is released", async () => {
  const dir = freshDir();
  const first = await lockDirectory(dir);
  await assert.rejects(lockDirectory(dir), inUse(dir));
  const elsewhere = await lockDirectory(freshDir());
  await first.release();
  await first.release();
  const second = await lockDirectory(dir);
  await assert.rejects(lockDirectory(dir), inUse(dir));
  await Promise.all([second.release(), elsewhere.release()]);
  assert.deepEqual(readdirSync(dir), [], "nothing is left");
});

test("lock: a second process is rejected until the first is killed with kill -9", async () => {
  const dir = freshDir();
  const child = await holder(dir);
  await assert.rejects(lockDirectory(dir), inUse(dir, new RegExp(`process ${child.pid} on`)));
  await kill(child);
  const mine = await lockDirectory(dir);
  await assert.rejects(lockDirectory(dir), inUse(dir));
  await mine.release();
  assert.deepEqual(readdirSync(dir), [], "the first one's socket is removed");
});

test("lock: a second process is rejected while the first one is suspended", async (t) => {
  if (process.platform === "win32") return t.skip("no SIGSTOP here");
  const dir = freshDir();
  const child = await holder(dir);
  child.kill("SIGSTOP");
  await assert.rejects(lockDirectory(dir), inUse(dir, new RegExp(`process ${child.pid} on`)));
  await kill(child);
  await (await lockDirectory(dir)).release();
});

test("lock: a suspended process keeps it even if its connection queue is full", async (t) => {
  if (process.platform !== "linux") return t.skip("needs connections that fail with EAGAIN");
  const dir = freshDir();
  const child = await holder(dir);
  child.kill("SIGSTOP");
  const address = join(dir, readdirSync(dir)[0] ?? "");
  const waiting: Socket[] = [];
  for (let isFull = false; !isFull; ) {
    const socket = connect(address);
    waiting.push(socket);
    isFull = await once(socket, "connect").then(
      () => false,
      (error) => error.code === "EAGAIN",
    );
  }
  assert.equal((await claimDirectory(dir)).kind, "refused");
  for (const socket of waiting) socket.destroy();
  await kill(child);
});

test("lock: child processes, threads and cluster workers are rejected, too", { skip }, async () => {
  const dir = freshDir();
  const attempt = join(scratch, "attempt.mjs");
  writeFileSync(attempt, takeLock(dir));
  cluster.setupPrimary({ exec: attempt, silent: true });
  const first = cluster.fork();
  assert.equal(await firstOutput(first.process.stdout), "held");
  const second = cluster.fork();
  const thread = new Worker(attempt, { stdout: true });
  // Read at once, as output is lost if a process ends before anyone listens.
  const others = [second.process, thread, start(takeLock(dir)).child];
  for (const refusal of await Promise.all(others.map(({ stdout }) => firstOutput(stdout)))) {
    assert.match(refusal, new RegExp(`in use by process ${first.process.pid} on`));
  }
  second.kill();
  await kill(first.process);
});

test("lock: a process of an unprivileged user gets the same error", {
  skip: missingSetuid(),
}, async () => {
  const dir = freshDir();
  for (const path of [scratch, dir]) chmodSync(path, 0o755);
  const lock = await lockDirectory(dir);
  const becomeNobody = `await import(${JSON.stringify(moduleUrl("disk/directory-lock"))}); process.setuid(65534);`;
  const refusal = (await start(becomeNobody + takeLock(dir)).ended()).stdout;
  assert.match(refusal, new RegExp(`in use by process ${process.pid} on`));
  await lock.release();
});

test("lock: all paths to a directory have the same lock, even long ones", { skip }, async () => {
  const dir = join(freshDir(), "d".repeat(100), "e".repeat(200));
  mkdirSync(dir, { recursive: true });
  const alias = join(scratch, "alias");
  symlinkSync(dir, alias);
  const lock = await lockDirectory(dir);
  assert.ok(lock.spansContainers);
  await assert.rejects(lockDirectory(alias), inUse(alias));
  await lock.release();
  assert.deepEqual(readdirSync(dir), []);
});

test("lock: files left by killed processes and older releases are removed, and no others", {
  skip,
}, async () => {
  const dir = freshDir();
  await kill(await holder(dir));
  assert.equal(readdirSync(dir).length, 2, "its claim and its mark");
  for (const name of ["holdfast.lock", "holdfast.lock-0123abcd", "identity.dat"])
    writeFileSync(join(dir, name), "");
  const lock = await lockDirectory(dir);
  const [mine = "", mark = "", ...others] = readdirSync(dir);
  assert.ok(statSync(join(dir, mine)).isSocket());
  assert.ok(mark.includes(`.${process.pid}.`));
  assert.deepEqual(others, ["identity.dat"]);
  await lock.release();
});

test("lock: it is released even if its socket can't be removed, as on a failed disk", {
  skip,
}, async () => {
  const dir = freshDir();
  const lock = await lockDirectory(dir);
  const claim = join(dir, readdirSync(dir)[0] ?? "");
  unlinkSync(claim);
  mkdirSync(claim);
  await lock.release();
  await (await lockDirectory(dir)).release();
});

test("openDirectoryDisk: rejects a directory in use before touching anything", async () => {
  const dir = freshDir();
  const disk = await openDirectoryDisk(dir);
  await assert.rejects(openDirectoryDisk(dir), { code: "DIR_IN_USE", dir });
  await disk.close();
  await (await openDirectoryDisk(dir)).close();
});
