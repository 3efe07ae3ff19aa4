/** A member that starts frees the names of workers that died while no member ran. */

import assert from "node:assert/strict";
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { eventually, missingOnWindows, type Program, tmpDir } from "@holdfast/testkit";
import { open, share } from "holdfast";
import { RunningMember } from "../src/member/running-member.ts";
import { freeDeadWorkers, KERNEL, type Kernel, WorkerNote } from "../src/member/worker-notes.ts";
import { kill, moduleUrl, start } from "./lock-processes.ts";
import { NO_LOG, PATIENT } from "./share-scene.ts";

const skip = missingOnWindows("Unix sockets");
const HOUR_MS = 3_600_000;
const filesIn = (dir: string): string[] => readdirSync(dir).filter((one) => /\.worker-/.test(one));

async function worker(t: TestContext, dir: string, code: string): Promise<Program> {
  const program = start(`
    const { share } = await import(${JSON.stringify(moduleUrl("index"))});
    const cluster = await share({ dir: ${JSON.stringify(dir)} });
    ${code}; console.log("held");`);
  t.after(() => program.child.kill("SIGKILL"));
  await program.prints(/held/);
  return program;
}

/** A member, and a worker that holds the locks "1" and "3" for as many hours. */
async function scene(t: TestContext) {
  const dir = tmpDir(t);
  const member = await open({ dir, log: NO_LOG });
  t.after(() => member.close());
  const locks = `for (const hours of [1, 3]) await cluster.lock(String(hours), { ttlMs: hours * ${HOUR_MS} })`;
  const { child } = await worker(t, dir, locks);
  const { port } = RunningMember.partsOf(member) ?? assert.fail();
  /** Does what a start would do after so many hours, and returns the names that are still held. */
  const heldAfter = async (hours: number, kernel: Partial<Kernel> = {}, isAlone = true) => {
    const [steadyMs, systemMs] = KERNEL.uptimes();
    const uptimes = () => [steadyMs + hours * HOUR_MS, systemMs + hours * HOUR_MS] as const;
    await freeDeadWorkers(dir, port, isAlone, { ...KERNEL, uptimes, ...kernel });
    await member.kv.put("after the revokes", "", PATIENT);
    const held = await Promise.all(
      ["1", "3"].map(async (one) => (await member.holder(one)) && one),
    );
    return held.filter(Boolean);
  };
  return { dir, child, heldAfter };
}

test("locks-18 the next run of a crashed script gets its lock after the TTL", {
  skip,
}, async (t) => {
  const dir = tmpDir(t);
  const locks = `await cluster.lock("short", { ttlMs: 5000 }); await cluster.lock("long", { ttlMs: ${HOUR_MS} })`;
  await kill((await worker(t, dir, locks)).child);
  const [diedAt] = KERNEL.uptimes();
  await eventually("the TTL has passed", () => KERNEL.uptimes()[0] > diedAt + 7000);
  await using next = await share({ dir, log: NO_LOG });
  assert.notEqual(await next.tryLock("short"), undefined);
  assert.equal(await next.tryLock("long"), undefined);
});

test("locks-18 each lease of a dead worker lasts for its own TTL", { skip }, async (t) => {
  const { dir, child, heldAfter } = await scene(t);
  await kill(child);
  assert.deepEqual(await heldAfter(0.9), ["1", "3"]);
  assert.deepEqual(await heldAfter(2), ["3"]);
  assert.equal(filesIn(dir).length, 2);
  assert.deepEqual(await heldAfter(4), []);
  await eventually("its files are removed", () => filesIn(dir).length === 0);
});

test("locks-18 a member that closes leaves no socket, and the next one still frees names", {
  skip: process.platform !== "linux" && "needs Linux",
}, async (t) => {
  const dir = tmpDir(t);
  const member = await open({ dir, log: NO_LOG });
  await kill((await worker(t, dir, `await cluster.lock("released", () => {})`)).child);
  await kill((await worker(t, dir, `await cluster.lock("held", { ttlMs: ${HOUR_MS} })`)).child);
  await member.close();
  cpSync(dir, tmpDir(t), { recursive: true });

  await using next = await open({ dir, log: NO_LOG });
  const [steadyMs, systemMs] = KERNEL.uptimes();
  const uptimes = () => [steadyMs + 2 * HOUR_MS, systemMs + 2 * HOUR_MS] as const;
  assert.notEqual(await next.holder("held"), undefined);
  await freeDeadWorkers(dir, RunningMember.partsOf(next)?.port ?? assert.fail(), true, {
    ...KERNEL,
    uptimes,
  });
  await eventually("the name is free", async () => (await next.holder("held")) === undefined);
});

test("locks-18 a note is renewed if either clock moves", { skip }, async (t) => {
  const [dir, uptimes] = [tmpDir(t), [0, 1000]];
  const kernel = { ...KERNEL, uptimes: () => [uptimes[0] ?? 0, uptimes[1] ?? 0] as const };
  const note = new WorkerNote(dir, { holder: "h", firstLeaseId: 1n }, kernel);
  t.after(() => note.close());
  note.touch();
  uptimes[1] = 9000;
  note.touch();
  const name = filesIn(dir).find((one) => one.endsWith(".txt")) ?? "";
  assert.match(readFileSync(join(dir, name), "utf8"), /^0+ 0+9000 /);
});

test("locks-18 a suspended worker keeps its names and its files", { skip }, async (t) => {
  const { dir, child, heldAfter } = await scene(t);
  child.kill("SIGSTOP");
  assert.deepEqual(await heldAfter(4), ["1", "3"]);
  assert.equal(filesIn(dir).length, 2);
});

test("locks-18 nothing is freed in a larger cluster, by one clock, or after a reboot", {
  skip,
}, async (t) => {
  const { child, heldAfter } = await scene(t);
  await kill(child);
  assert.deepEqual(await heldAfter(4, {}, false), ["1", "3"]);
  const [steadyMs, systemMs] = KERNEL.uptimes();
  assert.deepEqual(await heldAfter(4, { uptimes: () => [steadyMs, 1e12] }), ["1", "3"]);
  assert.deepEqual(await heldAfter(4, { uptimes: () => [1e12, systemMs] }), ["1", "3"]);
  assert.deepEqual(await heldAfter(4, { id: () => "another boot" }), ["1", "3"]);
});

test("locks-18 a missing socket or a torn note proves nothing", { skip }, async (t) => {
  for (const damage of [
    (socket: string) => rmSync(socket),
    (socket: string) => writeFileSync(`${socket}.txt`, "\0\0", { flag: "r+" }),
  ]) {
    const { dir, child, heldAfter } = await scene(t);
    await kill(child);
    damage(join(dir, filesIn(dir).sort()[0] ?? assert.fail()));
    assert.deepEqual(await heldAfter(4), ["1", "3"]);
    await eventually("its files are removed", () => filesIn(dir).length === 0);
  }
});

test("locks-18 the TTL counts from the last renewal, not from the grant", { skip }, async (t) => {
  const dir = tmpDir(t);
  await using member = await open({ dir, log: NO_LOG });
  // Two hours pass in the worker while it holds its lock. The renewal of a short one notes that.
  const { child } = await worker(
    t,
    dir,
    `const { KERNEL } = await import(${JSON.stringify(moduleUrl("member/worker-notes"))});
    await cluster.lock("1", { ttlMs: ${HOUR_MS} });
    await cluster.lock("short", { ttlMs: 5000 });
    const { uptimes } = KERNEL;
    await new Promise((done) => (KERNEL.uptimes = () => (done(), uptimes().map((ms) => ms + 72e5))))`,
  );
  await kill(child);
  const [steadyMs, systemMs] = KERNEL.uptimes();
  const uptimes = () => [steadyMs + 2.5 * HOUR_MS, systemMs + 2.5 * HOUR_MS] as const;
  const { port } = RunningMember.partsOf(member) ?? assert.fail();
  await freeDeadWorkers(dir, port, true, { ...KERNEL, uptimes });
  await member.kv.put("after the revokes", "", PATIENT);
  assert.notEqual(await member.holder("1"), undefined);
});
