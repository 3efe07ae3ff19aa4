/** What `recover` and `snapshot restore` keep. Their procedures are in guides.test.ts. */

import assert from "node:assert/strict";
import {
  existsSync,
  readdirSync,
  readFileSync,
  renameSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { open as openFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { membersOf } from "@holdfast/raft";
import { StoredEntries } from "@holdfast/replica";
import { eventually, freeAddresses, Servers, tmpDir } from "@holdfast/testkit";
import { open } from "holdfast";
import { describePlan, planRecovery } from "../src/directory/recovery-plan.ts";
import type { Survivor } from "../src/directory/survivors.ts";
import { holdfast, runHere } from "./in-process.ts";
import { put } from "./kv-client.ts";
import { serveHere } from "./server-here.ts";
import { flipBitIn, LAST, storeDir } from "./store-scenes.ts";
import { everything } from "./writers.ts";

async function putAll(url: string, from: number, to: number): Promise<void> {
  for (let key = from; key <= to; key++) {
    assert.equal((await put(url, `key-${key}`, "value")).kind, "acknowledged");
  }
}

test("E13 a backup of a running node is restored as a new cluster, whose log begins after it", async (t) => {
  const flags = ["--snapshot-entries=10"];
  const old = await Servers.start(t, { dir: tmpDir(t), count: 1, flags, runner: serveHere });
  await putAll(old.url(1), 1, 15);
  await eventually("there is a snapshot", async () => (await old.status(1))?.snapshot !== null);
  const [to, file] = [tmpDir(t), join(tmpDir(t), "monday.snap")];

  const saved = await runHere(["snapshot", "save", old.dir(1), file]);
  assert.equal(saved.code, 0, saved.stderr);
  const [, index] = /the state after entry (\d+)\n$/.exec(saved.stdout) ?? [];
  const twice = await runHere(["snapshot", "save", old.dir(1), file]);
  assert.match(twice.stderr, /monday.snap exists already/);
  const restored = await runHere(["snapshot", "restore", file, join(to, "1")]);
  assert.equal(restored.code, 0, restored.stderr);
  const again = await runHere(["snapshot", "restore", file, join(to, "1")]);
  assert.match(again.stderr, /isn't empty: choose a new directory\n$/);

  const next = await Servers.start(t, { dir: to, count: 1, flags: [], runner: serveHere });
  await next.caughtUp(1);
  const [status, before] = [await next.status(1), await old.status(1)];
  assert.equal(status?.log.first, Number(index) + 1);
  assert.notEqual(status?.clusterId, before?.clusterId);
  const entries = (await runHere(["wal", "dump", old.dir(1)])).stdout.split("\n");
  const puts = entries
    .slice(0, Number(index))
    .filter((line) => line.includes(" command \\x05store"));
  assert.ok(puts.length > 0);
  assert.equal((await everything(next, 1)).pairs.length, puts.length);
  await putAll(next.url(1), 16, 17);
});

test("a backup gets its name only when it is synced", async (t) => {
  const [dir, to] = [await storeDir(t), tmpDir(t)];
  const handle = await openFile(new URL(import.meta.url));
  await handle.close();
  t.mock.method(Object.getPrototypeOf(handle), "sync", () => Promise.reject(new Error("EIO")));

  const { stderr } = await runHere(["snapshot", "save", dir, join(to, "monday.snap")]);

  assert.match(stderr, /Nothing was saved: EIO/);
  assert.deepEqual(readdirSync(to), []);
});

test("a damaged log is recovered up to the damage", async (t) => {
  const dir = await storeDir(t);
  flipBitIn(dir, /^wal-/, "value-55");
  const plan = await holdfast("recover", dir);
  assert.match(plan, /Will be lost, even if acknowledged: all writes after entry 54.*To do it:/s);
  const to = join(tmpDir(t), "new");
  const { code, stdout, stderr } = await runHere(["recover", dir, "--to", to, "--confirm"]);
  assert.equal(code, 0, stderr);
  assert.match(stdout, /: Write-ahead log damaged at wal-/);
  assert.match(stdout, /Everything up to entry 54 is kept/);
  const dumped = await runHere(["wal", "dump", to]);
  assert.match(dumped.stdout, /\n54 1 command .*value-54\n55 1 service .*\n$/);
  assert.ok(LAST > 55);
});

test("recover --repair-bits goes on after a flipped bit in the log", async (t) => {
  const [dir, to] = [await storeDir(t), join(tmpDir(t), "new")];
  flipBitIn(dir, /^wal-/, "value-55");
  assert.match(await holdfast("recover", dir), /With --repair-bits, it reaches entry 60\n/);

  await holdfast("recover", dir, "--repair-bits", "--to", to, "--confirm");

  assert.match(await holdfast("wal dump", to), /\n55 1 command .*value-55\n.*value-60\n/s);
});

for (const [file, magic] of [
  [/^identity/, "HFID"],
  [/^wal-.*log$/, "HFWL"],
] as const) {
  test(`recover loses nothing to a flipped bit in the header ${magic}`, async (t) => {
    // The magic, the version, and a field under the checksum.
    for (const offset of [0, 4, 9]) {
      const [dir, to] = [await storeDir(t), join(tmpDir(t), "new")];
      const name = readdirSync(dir).findLast((one) => file.test(one)) ?? "";
      const bytes = readFileSync(join(dir, name));
      assert.equal(bytes.indexOf(magic), 0);
      bytes.writeUInt8(bytes.readUInt8(offset) ^ 16, offset);
      writeFileSync(join(dir, name), bytes);

      const plan = await holdfast("recover", dir, "--to", to, "--confirm");

      assert.match(plan, new RegExp(`Everything up to entry ${LAST} is kept`));
      assert.ok(plan.includes(`A single bit has flipped in ${name}`), plan);
      assert.deepEqual(readFileSync(join(dir, name)), bytes);
    }
  });
}

test("a whole log without a usable snapshot is reported with its last entry", async (t) => {
  // The log of a recovered directory begins after its snapshot.
  const dir = join(tmpDir(t), "new");
  await holdfast("recover", await storeDir(t), "--before=60", "--to", dir, "--confirm");
  truncateSync(join(dir, readdirSync(dir).find((name) => name.endsWith(".snap")) ?? ""), 9);

  await assert.rejects(holdfast("recover", dir), /the log reaches entry 60, but no snapshot/);
});

const log = { debug() {}, info() {}, warn() {}, error() {} };

test("recover and wal inspect use the files that a start has set aside", async (t) => {
  const dir = await storeDir(t);
  flipBitIn(dir, /^wal-/, "value-55");
  const [one, two] = await freeAddresses(2);
  await using waiting = await open({ id: 1, dir, members: { 1: `${one}`, 2: `${two}` }, log });
  const advice = /has set its data aside, .* stop all members and run holdfast recover/;
  await eventually("it gives advice", () => advice.test(waiting.status().trouble ?? ""));
  await waiting.close();

  const report = await holdfast("wal inspect", dir);
  assert.match(report, /\*\.lost were set aside.* everything up to entry 54/);
  assert.match(report, /\nidentity\.dat\.lost +\d+/);
  const to = join(tmpDir(t), "new");
  const done = await holdfast("recover", dir, "--to", to, "--confirm");
  assert.match(done, /\*\.lost has the newest log. Everything up to entry 54 is kept/);
  await using member = await open({ dir: to, log });
  assert.equal((await member.kv.get("key"))?.value, "value-54");
});

test("recover reads a directory in which a crash has interrupted the setting aside", async (t) => {
  const dir = await storeDir(t);
  await assert.rejects(holdfast("recover", dir, "--lost"), /has no files that were set aside/);
  for (const name of readdirSync(dir).filter((one) => /^(identity|snapshot)/.test(one))) {
    renameSync(join(dir, name), join(dir, `${name}.lost`));
  }
  assert.match(await holdfast("recover", dir), /up to entry 60 is kept/);
});

test("files of another cluster that were set aside are recovered only with --lost", async (t) => {
  const [dir, other] = [tmpDir(t), await storeDir(t)];
  const member = await open({ dir, log });
  await member.kv.put("key", "value").finally(() => member.close());
  for (const name of readdirSync(other)) renameSync(join(other, name), join(dir, `${name}.lost`));
  await assert.rejects(
    holdfast("recover", dir),
    /a majority can start \(member 1\), and has every/,
  );
  assert.match(await holdfast("recover", dir, "--lost"), /entry 60 is kept.* --lost --to NEW_DIR/s);
});

test("recover --before drops an entry and all later ones, also before the newest snapshot", async (t) => {
  const [dir, to] = [await storeDir(t), join(tmpDir(t), "new")];
  const plan = await holdfast("recover", dir, "--before=40", "--to", to);
  assert.match(
    plan,
    /up to entry 39 is kept.\nWill be lost, even if acknowledged: entries 40 to 60/,
  );
  assert.match(plan, /\nEntry 40 is: command .*value-40\n.* --before 40 --to /s);
  assert.ok(!existsSync(to));
  await assert.rejects(holdfast("recover", dir, "--before=61"), /There is no entry 61/);

  await holdfast("recover", dir, "--before=40", "--to", to, "--confirm");
  await assert.rejects(holdfast("recover", to, "--before=20"), /doesn't have the state before/);
  await using member = await open({ dir: to, log });
  assert.equal((await member.kv.get("key"))?.value, "value-39");
});

function survivor(nodeId: number, term: number, index: number, damage?: string): Survivor {
  const last = { index, term };
  const state = { snapshot: undefined, entries: StoredEntries.none(last), unconfirmed: 0, last };
  const members = membersOf([1, 2, 3, 4, 5]);
  const examined = { log: undefined, snapshots: { stored: [], damaged: [] } };
  const place = {
    dir: `data/${nodeId}`,
    isSetAside: false,
    examined,
    open: () => assert.fail("it has no files"),
  };
  return {
    ...place,
    nodeId,
    number: nodeId,
    clusterId: 7,
    members,
    damage,
    state,
    end: state.last,
    hasWholeLog: false,
  };
}

const planOf = (found: readonly Survivor[]) => planRecovery(found, { repairsBits: false });

test("files that were set aside don't count as a member, and are named if they are the newest", async () => {
  const [one, two, three] = [survivor(1, 2, 9), survivor(2, 2, 9), survivor(3, 2, 9)];
  const aside = { ...survivor(4, 2, 20), isSetAside: true };
  assert.deepEqual((await planOf([one, two, aside])).lost, [3, 4, 5]);
  await assert.rejects(planOf([one, two, three, aside]), /data\/4\/\*\.lost has a newer log/);
});

test("§5.4.1 the best log is the one that would win an election", async () => {
  const { survivors, lost, mayLose } = await planOf([survivor(1, 3, 90), survivor(2, 4, 80)]);
  assert.deepEqual(
    survivors.map(({ nodeId }) => nodeId),
    [2, 1],
  );
  assert.deepEqual(lost, [3, 4, 5]);
  assert.ok(mayLose);
  const longest = await planOf([survivor(1, 4, 79), survivor(2, 4, 80, "damaged")]);
  assert.equal(longest.survivors[0].nodeId, 2);
  assert.deepEqual(longest.lost, [2, 3, 4, 5]);
});

test("§5.4.1 a longer log of an earlier term doesn't cover a log that can't be used", async () => {
  const members = membersOf([1, 2, 3]);
  const lossWith = async (term: number): Promise<string> => {
    const end = { index: 40, term };
    const unusable = { ...survivor(2, 0, 0, "no snapshot"), members, end, hasWholeLog: true };
    return describePlan(await planOf([{ ...survivor(1, 1, 50), members }, unusable]));
  };
  assert.match(await lossWith(1), /\nNothing is lost/);
  assert.match(
    await lossWith(2),
    /\nMay be lost: writes that only members 2 and 3 had acknowledged/,
  );
});

test("the loss after damage in the log is named as certain, also in a larger cluster", async () => {
  const damaged = { ...survivor(1, 2, 9, "damaged"), isLogDamaged: true };
  const plan = await planOf([damaged, survivor(2, 2, 8)]);
  assert.match(describePlan(plan), /Will be lost, even if acknowledged: all writes after entry 9/);
});

test("half of an even cluster has every acknowledged write, so nothing is lost", async () => {
  const members = membersOf([1, 2, 3, 4]);
  const half = [survivor(1, 2, 9), survivor(4, 2, 8)].map((one) => ({ ...one, members }));
  const plan = await planOf(half);
  assert.ok(!plan.mayLose);
  assert.match(describePlan(plan), /\nNothing is lost: every majority/);
});

test("a majority was lost during a change of members if one of the old voters or of the new is", async () => {
  const members = { ...membersOf([3, 4, 5]), outgoing: [1, 2, 3] };
  const [one, two, three] = [1, 2, 3].map((id) => ({ ...survivor(id, 2, 9), members }));
  assert.ok(one !== undefined && two !== undefined && three !== undefined);
  const { lost, mayLose } = await planOf([one, two, three]);
  assert.deepEqual(lost, [4, 5]);
  assert.ok(!mayLose, "nothing was committed without two of the old voters");
  assert.ok((await planOf([one])).mayLose);
});

test("directories of different clusters, or of the same node, are rejected", async () => {
  const other = { ...survivor(2, 1, 5), clusterId: 8 };
  await assert.rejects(planOf([survivor(1, 1, 5), other]), /belong to different clusters/);
  const copy = { ...survivor(1, 1, 5), dir: "copy" };
  await assert.rejects(planOf([survivor(1, 1, 5), copy]), /both belong to member 1/);
  await assert.rejects(planOf([survivor(1, 0, 0)]), /There is nothing to recover/);
});
