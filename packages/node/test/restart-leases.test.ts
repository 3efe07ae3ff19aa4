/** A member that starts again frees what its former process held, if that is certainly gone. */

import assert from "node:assert/strict";
import { cpSync, readdirSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { freeMembers, tmpDir } from "@holdfast/testkit";
import { connect, open } from "holdfast";
import { succeedOwners } from "../src/member/owners-file.ts";
import { kill, moduleUrl, start } from "./lock-processes.ts";

const skip = process.platform === "win32";
const log = { debug() {}, info() {}, warn() {}, error() {} };
const ownerOf = (pid: number) => ({ holder: `host ${pid}`, firstLeaseId: BigInt(pid) << 40n });

/** Starts a process that holds one of each, for longer than a test may take. */
async function holding(context: TestContext, dir: string): Promise<() => Promise<void>> {
  const program = start(`
    const { open } = await import(${JSON.stringify(moduleUrl("index"))});
    const cluster = await open({ dir: ${JSON.stringify(dir)} });
    const long = { ttlMs: 3_600_000 };
    await cluster.once("job", () => {});
    await cluster.kv.put("cached", "", long);
    await cluster.kv.put("worker", "", { lease: await cluster.kv.lease(long) });
    await cluster.lock("lock", long);
    cluster.lock("lock", long);
    await cluster.semaphore("pool", 3, long);
    for await (const term of cluster.lead("poller", long)) {
      console.log("held");
      await new Promise(() => {});
    }`);
  context.after(() => program.child.kill("SIGKILL"));
  await program.prints(/held/);
  // Otherwise it would stop by itself if its directory is moved.
  program.child.kill("SIGSTOP");
  return () => kill(program.child);
}

async function leftIn(dir: string): Promise<readonly string[]> {
  await using cluster = await open({ dir, log });
  const left: string[] = [];
  for (const name of ["lock", "pool", "poller"]) if (await cluster.holder(name)) left.push(name);
  for (const key of ["worker", "cached"]) if (await cluster.kv.get(key)) left.push(key);
  assert.equal(await cluster.once("job", () => {}), false);
  return left;
}

const ALL = ["lock", "pool", "poller", "worker", "cached"];

test("locks-14 after a kill, the next process finds all names free", { skip }, async (context) => {
  const dir = tmpDir(context);
  await (await holding(context, dir))();
  assert.deepEqual(await leftIn(dir), ["cached"]);
});

test("locks-14 a copy or a moved directory frees nothing", { skip }, async (context) => {
  const home = tmpDir(context);
  const [dir, moved] = [join(home, "data"), join(home, "moved")];
  const stop = await holding(context, dir);
  // The copy takes the path of the original, whose process is still there.
  renameSync(dir, moved);
  cpSync(moved, dir, { recursive: true, filter: (path) => !path.includes("holdfast.lock") });
  assert.deepEqual(await leftIn(dir), ALL);
  await stop();
  assert.deepEqual(await leftIn(moved), ALL);
});

test("locks-14 opening again frees nothing of other handles of the process", async (context) => {
  const [dir, members] = [tmpDir(context), await freeMembers(1)];
  const first = await open({ dir, members, log });
  await using client = await connect({ members: Object.values(members), log });
  const { token } = await client.lock("lock", { ttlMs: 3_600_000 });
  await first.close();
  await using again = await open({ dir, members, log });
  await again.kv.put("later", "");
  assert.equal((await again.holder("lock"))?.token, token);
  await client.close();
});

test("locks-6 opening again leaves the name to a task that has outlasted close", async (context) => {
  const [home, members] = [tmpDir(context), await freeMembers(3)];
  const openAs = (id: number) => open({ id, dir: join(home, `${id}`), members, log });
  const all = await Promise.all([openAs(1), openAs(2), openAs(3)]);
  const [first, other] = all;
  let finish = (): void => {};
  const token = await new Promise<number>((began, failed) => {
    const task = (lease: { token: number }) => {
      began(lease.token);
      return new Promise<void>((resolve) => (finish = resolve));
    };
    first.lock("invoices", task, { ttlMs: 3_600_000 }).catch(failed);
  });
  try {
    await first.close();
    all[0] = await openAs(1);
    await all[0].kv.put("later", "", { timeoutMs: 60_000 });
    assert.equal((await other.holder("invoices"))?.token, token);

    finish();
    await other.lock("invoices", () => {});
  } finally {
    finish();
    await Promise.all(all.map((one) => one.close()));
  }
});

test("locks-14 owners count only within one boot, and under a lock that spans containers", (context) => {
  const disk = { dir: tmpDir(context), lockSpansContainers: true };
  const succeed = (pid: number, boot: string, at = disk) =>
    succeedOwners(at, ownerOf(pid), () => boot);
  assert.deepEqual(succeed(1, "a"), []);
  assert.deepEqual(succeed(2, "a"), [ownerOf(1)]);
  assert.deepEqual(succeed(3, "a"), [ownerOf(1), ownerOf(2)]);
  assert.deepEqual(succeed(4, "a", { ...disk, lockSpansContainers: false }), []);
  assert.deepEqual(succeedOwners(disk, ownerOf(5), assert.fail as () => never), []);
  assert.deepEqual(succeed(6, "b"), []);
  assert.deepEqual(readdirSync(disk.dir), ["owners.txt"], "nodemon watches no such name");
  writeFileSync(join(disk.dir, "owners.txt"), "\0\0 torn");
  assert.deepEqual(succeed(7, "b"), []);
  assert.deepEqual(succeed(8, "b"), [ownerOf(7)]);
});
