/**
 * The lock between containers, whose processes share only a directory. If the test can't create
 * namespaces, it tests claims alone, which don't use names of the system.
 */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import net from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { eventually, missing } from "@holdfast/testkit";
import { type Claim, claimDirectory, shortPathByLink } from "../src/disk/directory-claims.ts";
import { lockDirectory } from "../src/disk/directory-lock.ts";
import { holder, inUse, kill, moduleUrl, start, takeLock } from "./lock-processes.ts";

const scratch = mkdtempSync(join(tmpdir(), "holdfast-containers-"));
after(() => rmSync(scratch, { recursive: true, force: true }));

const freshDir = (): string => mkdtempSync(join(scratch, "dir-"));

for (const [title, options] of [
  ["another network namespace", ["--net"]],
  ["other network and pid namespaces", ["--net", "--pid", "--fork", "--mount-proc"]],
] as const) {
  test(`lock: a process in ${title} is rejected until the first one is killed`, async (t) => {
    if (missing("unshare")) return t.skip("no unshare");
    const { status, stderr } = spawnSync("unshare", [...options, "true"], { encoding: "utf8" });
    if (status !== 0) return t.skip(`unshare isn't possible here: ${stderr}`);
    // unshare prints an error if its child is killed.
    const container = ["sh", "-c", 'exec unshare "$@" 2>/dev/null', "sh", ...options];
    const dir = freshDir();
    const inside = await holder(dir, container);
    await assert.rejects(lockDirectory(dir), inUse(dir, /process \d+ on \S+: stop it/));
    await kill(inside);
    const mine = await lockDirectory(dir);
    const refused = (await start(takeLock(dir), container).ended()).stdout;
    assert.match(refused, new RegExp(`in use by process ${process.pid} on`));
    await mine.release();
    await kill(await holder(dir, container));
  });
}

test("claims: exactly one of many simultaneous claims gets the directory", async (t) => {
  if (process.platform === "win32") return t.skip("no Unix sockets in directories here");
  const dir = freshDir();
  for (let round = 0; round < 20; round++) {
    const claims = await Promise.all(Array.from({ length: 8 }, () => claimDirectory(dir)));
    const held = claims.filter((claim) => claim.kind === "held");
    assert.equal(held.length, 1, `round ${round}`);
    for (const claim of held) await claim.release();
    assert.deepEqual(readdirSync(dir), []);
  }
});

test("claims: two processes never hold the directory, even if some are killed", async (t) => {
  if (process.platform === "win32") return t.skip("no Unix sockets in directories here");
  const dir = freshDir();
  // Each process records in a journal when it holds the directory. Binding a socket would report
  // false overlaps, because the kernel may close a killed process's claim before its other sockets.
  const journal = join(freshDir(), "journal");
  writeFileSync(journal, "");
  const race = `
    const { claimDirectory } = await import(${JSON.stringify(moduleUrl("disk/directory-claims"))});
    const { appendFileSync } = await import("node:fs");
    const { setTimeout: sleep } = await import("node:timers/promises");
    const record = (event) => appendFileSync(${JSON.stringify(journal)}, event + " " + process.pid + "\\n");
    for (;;) {
      const claim = await claimDirectory(${JSON.stringify(dir)});
      if (claim.kind !== "held") continue;
      record("enter");
      await sleep(1);
      record("leave");
      await claim.release();
    }`;
  const lines = () => readFileSync(journal, "utf8").match(/.+(?=\n)/g) ?? [];
  const racer = () => start(race).child;
  const racers = Array.from({ length: 4 }, racer);
  for (let round = 0; round < 8; round++) {
    const before = lines().length;
    await eventually("the directory changes hands", () => lines().length > before + 100);
    const next = racer();
    await kill(racers.splice(round % 4, 1, next)[0] ?? next);
  }
  await Promise.all(racers.map(kill));
  // A killed process records no "leave", so only the turns that were completed can be checked.
  const events = lines();
  let turns = 0;
  for (const [index, event] of events.entries()) {
    if (!event.startsWith("leave")) continue;
    assert.equal(events[index - 1], event.replace("leave", "enter"));
    turns++;
  }
  assert.ok(turns >= 300, `only ${turns} turns were completed`);
});

test("claims: a long path is reached through a symbolic link if necessary", async (t) => {
  if (process.platform === "win32") return t.skip("no Unix sockets in directories here");
  const dir = join(freshDir(), "d".repeat(200));
  mkdirSync(dir);
  const first = await claimDirectory(dir, shortPathByLink);
  assert.equal((await claimDirectory(dir, shortPathByLink)).kind, "refused");
  await release(first);
  assert.deepEqual(readdirSync(dir), []);
});

test("lock: without sockets in the file system, it uses names of the system and reports that", async (t) => {
  const isRoot = process.platform === "linux" && process.getuid?.() === 0;
  if (!isRoot) return t.skip("needs /dev/pts, and the right to look for sockets there");
  const lock = await lockDirectory("/dev/pts");
  assert.equal(lock.spansContainers, false);
  await assert.rejects(lockDirectory("/dev/pts"), inUse("/dev/pts", /by another process/));
  await lock.release();
  await (await lockDirectory("/dev/pts")).release();
});

test("claims: if no claim can be reached, none is considered dead", async (t) => {
  if (process.platform === "win32") return t.skip("no Unix sockets in directories here");
  const dir = freshDir();
  const first = await claimDirectory(dir);
  const names = readdirSync(dir);
  const { connect } = net;
  t.mock.method(net, "connect", (_path: string, done: () => void) => {
    return connect(join(scratch, "nobody"), done);
  });
  syncBuiltinESMExports();
  const second = await claimDirectory(dir);
  t.mock.restoreAll();
  syncBuiltinESMExports();
  assert.equal(second.kind, "no-sockets");
  assert.deepEqual(readdirSync(dir), names);
  await release(first);
});

async function release(claim: Claim): Promise<void> {
  assert.ok(claim.kind === "held");
  await claim.release();
}
