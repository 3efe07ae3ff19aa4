/** A member is restored or recovered while its cluster lives (fault:restored-beside-living). */

import assert from "node:assert/strict";
import { renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { describe, type TestContext, test } from "node:test";
import { openDirectoryDisk } from "@holdfast/node";
import { openIdentity } from "@holdfast/replica";
import { eventually, freeAddresses, Servers, tmpDir } from "@holdfast/testkit";
import { type Member, open } from "holdfast";
import { holdfast, runHere } from "./in-process.ts";
import { put } from "./kv-client.ts";
import { serveHere } from "./server-here.ts";
import { everything } from "./writers.ts";

const REFUSAL = { code: "OLD_CLUSTER_ALIVE" };
const log = { debug() {}, info() {}, warn() {}, error() {} };

/** Members 2 and 3 run. The directory of member 1 has a backup that lacks the last write. */
async function mistake(t: TestContext) {
  const running: Member[] = [];
  t.after(() => Promise.all(running.map((member) => member.close())));
  const home = tmpDir(t);
  const dir = (id: number): string => join(home, String(id));
  const [first = "", second = "", third = ""] = await freeAddresses(3);
  const failures: Error[] = [];
  const all = { 1: first, 2: second, 3: third };
  const start = async (id: number, members: Record<number, string> = all): Promise<Member> => {
    const onFailure = (error: Error): void => void failures.push(error);
    const timing = { replaceAfterMs: 3000 };
    const member = await open({ id, dir: dir(id), members, log, timing, onFailure });
    running.push(member);
    return member;
  };
  const [lost, ...others] = await Promise.all([start(1), start(2), start(3)]);
  await lost.kv.put("key", "saved", { timeoutMs: 60_000 });
  await holdfast("snapshot save", join(home, "saved.snap"), `--members=${first}`);
  await lost.kv.put("key", "latest");
  await lost.close();
  rmSync(dir(1), { recursive: true });
  await holdfast("snapshot restore", join(home, "saved.snap"), dir(1));
  return { first, others, failures, dir, start };
}

async function assertServes(member: Member, value: string): Promise<void> {
  const parts = (): string => `${member.members.list().map(({ part }) => part)}`;
  await eventually("all vote", () => parts() === "voter,voter,voter" && !member.status().trouble);
  assert.equal((await member.kv.get("key"))?.value, value);
}

// These run one at a time. All members share this process, so another test could keep the old ones
// from answering within the 2 s for which a start waits.
describe("the old cluster still works", () => {
  test("restore-11 a restored member doesn't open, and joins when it is started empty", async (t) => {
    const { failures, dir, start } = await mistake(t);

    await assert.rejects(start(1), { ...REFUSAL, message: /away and start this member empty/ });
    const { stderr } = await runHere(["recover", dir(1)]);
    assert.match(stderr, /has given way to the old cluster.* start this member empty/);

    renameSync(dir(1), `${dir(1)}.restored`);
    await assertServes(await start(1), "latest");
    assert.deepEqual(failures, []);
  });

  test("restore-12 a directory that has given way opens at another address", async (t) => {
    const { start } = await mistake(t);
    await assert.rejects(start(1), REFUSAL);
    const [elsewhere = ""] = await freeAddresses(1);

    const copy = await start(1, { 1: elsewhere });

    assert.equal((await copy.kv.get("key"))?.value, "saved");
  });

  test("restore-11 a directory without an origin, as 0.4 restored it, doesn't open either", async (t) => {
    const { dir, start } = await mistake(t);
    const disk = await openDirectoryDisk(dir(1));
    const identity = await openIdentity(disk, { number: 1, founding: undefined, random: () => 0 });
    const { clusterId, founders } = identity.founding ?? assert.fail();
    await identity.saveFounding({ clusterId, founders });
    await disk.close();

    await assert.rejects(start(1), REFUSAL);
  });

  test("restore-11 a member that lists only itself stops when it is called, and keeps its writes", async (t) => {
    const { first, others, failures, dir, start } = await mistake(t);
    await Promise.all(others.map((member) => member.close()));
    const restored = await start(1, { 1: first });
    await restored.kv.put("key", "after the restore");
    const lease = await restored.lock("name");

    const returned = await Promise.all([start(2), start(3)]);

    await eventually("it has stopped", () => failures.length > 0 && lease.signal.aborted);
    assert.match(`${failures}`, /it may have writes that the old cluster lacks/);
    assert.equal((await returned[0].kv.get("key"))?.value, "latest");
    await Promise.all([restored, ...returned].map((member) => member.close()));
    for (const id of [2, 3]) rmSync(dir(id), { recursive: true });
    const [, , last] = [await start(1), await start(2), await start(3)];
    await assertServes(last, "after the restore");
  });

  test("restore-11 a recovered server exits, and serves once the others were stopped", async (t) => {
    const options = { dir: tmpDir(t), count: 3, flags: [], runner: serveHere };
    const servers = await Servers.start(t, options);
    assert.equal((await put(servers.url(1), "key", "value")).kind, "acknowledged");
    await servers.stop(1);
    const old = `${servers.dir(1)}.old`;
    renameSync(servers.dir(1), old);
    await holdfast("recover", old, `--to=${servers.dir(1)}`, "--confirm");

    servers.start(1);

    assert.match(await servers.failure(1), /still works at .* stop the old cluster/);
    for (const id of [2, 3]) await servers.stop(id);
    for (const id of [2, 3]) rmSync(servers.dir(id), { recursive: true });
    for (const id of [1, 2, 3]) servers.start(id);
    await servers.caughtUp(3);
    assert.equal((await everything(servers, 3)).pairs.length, 1);
  });
});
