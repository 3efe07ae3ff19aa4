/** Members whose packs are damaged while they are down: what a start and `recover` make of them. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { streamOf } from "@holdfast/kv";
import { type At, decodeCall, machine } from "@holdfast/library";
import {
  type ExaminedStore,
  examineStore,
  foundCluster,
  newestFirst,
  type Remains,
  readImage,
  remainsOf,
  splitCommand,
} from "@holdfast/replica";
import { Random, SimDisk } from "@holdfast/virtual";
import { type Salvaged, type SalvageSource, salvage } from "../src/salvage/salvage.ts";
import { packPatcher } from "../src/state/patch-packs.ts";
import { type MemberScene, withMembers } from "./member-scene.ts";

const counter = machine({
  state: () => ({ total: 0 }),
  commands: {
    add: (state, amount: number) => (state.total += amount),
    stamp: (state, _input: undefined, at: At) => (state.total = at.index),
  },
  queries: { total: (state) => state.total },
});

const KEYS = Array.from({ length: 12 }, (_, nth) => `key/${nth}`);
const valueAt = (key: string) => `<${key}>`.padEnd(400, ".");
const text = (bytes: Uint8Array) => Buffer.from(bytes).toString();

type Started = Awaited<ReturnType<typeof startAll>>[number];

function startAll(stage: MemberScene) {
  stage.packSizes = { thresholdBytes: 1, packBytes: 3000 };
  // The log is of no help with what both checkpoints have.
  stage.config = { trailingEntries: 0 };
  stage.options = { segmentBytes: 1024 };
  return stage.startAll(counter);
}

/** Three members, whose two checkpoints share the packs with the keys and a deleted value. */
async function filled(stage: MemberScene) {
  const members = await startAll(stage);
  const [{ cluster, port }] = members;
  const save = async (ids = [1, 2, 3]) => {
    await cluster.do.add(1);
    await stage.clock.sleep(500);
    for (const id of ids) await members[id - 1]?.replica.snapshot();
  };
  for (const key of ["gone", ...KEYS]) {
    await cluster.kv.put(key, valueAt(key));
    if (key === "key/3") await save([2]);
  }
  await save();
  await cluster.kv.delete("gone");
  await cluster.kv.put("small", "tiny");
  await port.store.execute({ kind: "compact", revision: port.store.local.revision });
  await save();
  await save();
  return { cluster, port };
}

async function crashAll(stage: MemberScene) {
  await stage.clock.sleep(500);
  for (const id of [1, 2, 3]) await stage.crash(id);
}

/** The file with this ending that has the text, and where. */
function find(disk: SimDisk, mark: string, ending = ".pack") {
  const at = (name: string) => Buffer.from(disk.bytesOf(name)).indexOf(mark);
  const name = disk.names().find((one) => one.endsWith(ending) && at(one) >= 0);
  assert.ok(name !== undefined, `no file has ${mark}`);
  return [name, at(name)] as const;
}

function flip(disk: SimDisk, mark: string, ending?: string) {
  const [name, at] = find(disk, mark, ending);
  disk.flipBit(name, at + 2, 3);
  return name;
}

/** Removes the older snapshots, and resolves with the name of the newest. */
async function keepNewest(disk: SimDisk) {
  const names = disk.names().filter((name) => name.endsWith(".snap"));
  for (const name of names.slice(0, -1)) await disk.remove(name);
  return names.at(-1) ?? "";
}

async function recover(disks: readonly SimDisk[], repairsBits = false) {
  const sources: (Remains & SalvageSource & { examined: ExaminedStore })[] = [];
  for (const disk of disks) {
    const open = async () => disk.copy();
    const examined = await examineStore(open, packPatcher());
    const remains = remainsOf(examined);
    assert.ok(remains !== undefined);
    sources.push({ ...remains, examined, open });
  }
  const [first, ...others] = newestFirst(sources, ({ end }) => end);
  assert.ok(first !== undefined && sources[0]?.examined.node === undefined, "it could start");
  return await salvage([first, ...others], { repairsBits });
}

/** Starts the first member of the new cluster. */
async function begin(stage: MemberScene, salvaged: Pick<Salvaged<unknown>, "state"> | undefined) {
  assert.ok(salvaged !== undefined);
  const random = new Random(1);
  const disk = new SimDisk({ random: () => 0 });
  const state = { ...salvaged.state, floor: 1e15 };
  stage.founding = await foundCluster(disk, 1, state, () => random.word());
  stage.disks.set(1, disk);
  return await stage.start(1, counter);
}

async function assertHas({ cluster }: Started, keys: readonly string[], total = 4) {
  assert.equal(await cluster.ask.total(), total);
  for (const key of [...KEYS, "gone"]) {
    assert.equal((await cluster.kv.get(key))?.value, keys.includes(key) ? valueAt(key) : undefined);
  }
  assert.equal((await cluster.kv.get("small"))?.value, "tiny");
}

const diskOf = (stage: MemberScene, id: number) => stage.disks.get(id) as SimDisk;

test("packs-6 all members start with damage that costs nothing, and write those packs again", () =>
  withMembers(async (stage) => {
    await filled(stage);
    await crashAll(stage);
    const names = ["<gone>", "tiny", "key/7"].map((mark, at) => flip(diskOf(stage, at + 1), mark));

    const members = await startAll(stage);

    await stage.clock.sleep(2000);
    for (const [at, member] of members.entries()) {
      await assertHas(member, KEYS);
      assert.ok(member.replica.status().damagedSnapshot?.includes(names[at] ?? "none"));
      const disk = diskOf(stage, at + 1);
      assert.ok(disk.has(`${names[at]}.damaged`) && !disk.has("identity.dat.lost"));
      assert.deepEqual((await examineStore(async () => disk.copy())).problems, []);
    }
  }));

test("packs-6 no crash loses the damaged checkpoint before its replacement is there", () =>
  withMembers(async (stage) => {
    await filled(stage);
    await crashAll(stage);
    const disk = diskOf(stage, 1);
    const only = await keepNewest(disk);
    flip(disk, "<gone>");
    const left: SimDisk[] = [];
    disk.afterOperation = (operation) => {
      if (operation === "rename" || operation === "remove") left.push(disk.copy());
    };

    // Without a leader there is no later entry, so the new checkpoint has the name of the old one.
    await stage.start(1, counter);
    await stage.clock.sleep(2000);

    assert.ok(disk.names().some((name) => name.endsWith(".pack.damaged")));
    assert.equal(await keepNewest(disk.copy()), only);
    for (const one of left) {
      const { node, problems } = await examineStore(async () => one.copy(), packPatcher());
      assert.ok(node !== undefined, problems[0]);
    }
  }));

test("packs-6 a backup that has become a member's only snapshot may be damaged in the same way", () =>
  withMembers(async (stage) => {
    await filled(stage);
    await crashAll(stage);
    flip(diskOf(stage, 1), "<key/5>");
    // The image of the second member, with its packs in it.
    await assertHas(await begin(stage, await recover([1, 2].map((id) => diskOf(stage, id)))), KEYS);
    await stage.crash(1);
    const disk = diskOf(stage, 1);
    const name = flip(disk, "<gone>", ".snap");
    assert.throws(() => readImage(name, disk.bytesOf(name), undefined), /checksum/);

    await assertHas(await stage.start(1, counter), KEYS);
  }));

test("recovery-9 members that are all damaged, each elsewhere, make up for each other", () =>
  withMembers(async (stage) => {
    await filled(stage);
    await crashAll(stage);
    const disks = [1, 2, 3].map((id) => diskOf(stage, id));
    const [one, two, three] = disks as [SimDisk, SimDisk, SimDisk];
    await one.remove(find(one, "<key/1>")[0]);
    flip(one, "<key/11>");
    flip(two, "<key/1>");
    const [name, at] = find(three, "<key/10>");
    await (await three.open(name)).truncate(at);

    const salvaged = await recover(disks);

    assert.equal(salvaged?.loss, undefined);
    await assertHas(await begin(stage, salvaged), KEYS);
  }));

test("recovery-9 a damaged value is taken from the log", () =>
  withMembers(async (stage) => {
    const { cluster } = await filled(stage);
    await cluster.kv.put("key/5", valueAt("key/5"));
    await crashAll(stage);
    flip(diskOf(stage, 1), "<key/5>");

    const salvaged = await recover([diskOf(stage, 1)]);

    assert.equal(salvaged?.loss, undefined);
    await assertHas(await begin(stage, salvaged), KEYS);
  }));

test("recovery-10 a lost value costs its key, and the machine's commands do what they did", () =>
  withMembers(async (stage) => {
    const { cluster, port } = await filled(stage);
    const lease = await cluster.lock("lock");
    await cluster.with({ lease }).do.add(10);
    await port.store.execute({
      kind: "lease-revoke",
      id: port.store.local.leases.leaseIds()[0] ?? 0n,
    });
    await assert.rejects(cluster.with({ lease }).do.add(100));
    await cluster.kv.delete("key/6");
    await cluster.do.add(1000);
    await crashAll(stage);
    const disk = diskOf(stage, 1);
    for (const key of ["<key/5>", "<key/6>"]) flip(disk, key);

    const salvaged = await recover([disk]);

    assert.deepEqual([salvaged?.loss?.keys.map(text), salvaged?.hasFlippedBits], [["key/5"], true]);
    const calls: ReturnType<typeof splitCommand>[] = [];
    for await (const { data } of salvaged?.state.entries ?? []) calls.push(splitCommand(data));
    const inputs = calls.flatMap(([name, call]) => (name === "app" ? decodeCall(call)?.input : []));
    assert.deepEqual(inputs, [10, 100, 1000]);
    await assertHas(await begin(stage, salvaged), KEYS.toSpliced(5, 2), 1014);
    await stage.crash(1);
    await assertHas(await begin(stage, await recover([disk], true)), KEYS.toSpliced(6, 1), 1014);
  }));

test("recovery-10 commands keep the `at.index` that they had in a restored cluster", () =>
  withMembers(async (stage) => {
    const { port } = await filled(stage);
    const chunks: Uint8Array[] = [];
    for await (const chunk of port.replica.backup()) chunks.push(chunk.slice());
    const image = Buffer.concat(chunks);
    const { meta, end } = readImage("backup", image, undefined);
    await crashAll(stage);
    const state = { snapshot: { meta, chunks: streamOf([image.subarray(end)]) }, entries: [] };
    const { cluster } = await begin(stage, { state });
    const stamp = await cluster.do.stamp();
    await stage.crash(1);
    const disk = diskOf(stage, 1);
    flip(disk, "<key/5>", ".snap");

    const salvaged = await recover([disk]);

    assert.deepEqual(salvaged?.loss?.doubtful, []);
    await assertHas(await begin(stage, salvaged), KEYS.toSpliced(5, 1), stamp);
    await stage.crash(1);
    await assertHas(await begin(stage, await recover([disk], true)), KEYS, stamp);
  }));

test("recovery-10 commands count as doubtful if a recovery amid the log has raised their `at.index`", () =>
  withMembers(async (stage) => {
    await (await filled(stage)).cluster.do.add(1);
    await crashAll(stage);
    flip(diskOf(stage, 1), "<key/5>");
    const first = await recover([1, 2].map((id) => diskOf(stage, id)));
    const { cluster, parts } = await begin(stage, first);
    await cluster.do.stamp();
    const { calledAt } = parts.agreement.record;
    await stage.crash(1);
    flip(diskOf(stage, 1), "<key/6>", ".snap");

    const salvaged = await recover([diskOf(stage, 1)]);

    assert.deepEqual(salvaged?.loss?.doubtful, [calledAt]);
  }));

test("recovery-9 a bit that has flipped in the own file of the only checkpoint is repaired on request", () =>
  withMembers(async (stage) => {
    await filled(stage);
    await crashAll(stage);
    const base = diskOf(stage, 1);
    const newer = await keepNewest(base);
    const { length } = base.bytesOf(newer);
    for (const at of [0, 4, 6, 20, 70, length >> 1, length - 1]) {
      const disk = base.copy();
      disk.flipBit(newer, at, 1);

      assert.equal(await recover([disk]), undefined);
      await assertHas(await begin(stage, await recover([disk], true)), KEYS);
      await stage.crash(1);
    }
  }));

/** A copy in which packs and checkpoints are overwritten or cut, in up to three places. */
async function mutated(base: SimDisk, seed: number) {
  const [random, disk] = [new Random(seed), base.copy()];
  const names = base.names().filter((name) => /\.(pack|snap)$/.test(name));
  for (let nth = 0; nth <= seed % 3; nth++) {
    const file = await disk.open(names[random.below(names.length)] ?? "");
    const at = random.below(file.size || 1);
    if (random.chance(1, 6)) await file.truncate(at);
    else file.write(at, random.bytes(1 + random.below(8) ** 3));
    await file.sync();
  }
  return disk;
}

test("packs-4 mutated files give a start the whole store or none, and recover no wrong value", () =>
  withMembers(async (stage) => {
    await filled(stage);
    await crashAll(stage);
    const base = diskOf(stage, 1);
    const outcomes = new Set<string>();
    for (let seed = 0; seed < 40; seed++) {
      const disk = await mutated(base, seed);
      const { node } = await examineStore(async () => disk.copy(), packPatcher());
      const salvaged = node === undefined ? await recover([disk]) : undefined;
      if (node ?? salvaged) outcomes.add(node ? "starts" : "is salvaged");
      if (salvaged === undefined) continue;
      const { cluster } = await begin(stage, salvaged);
      const { keys = [], rows = 0 } = salvaged.loss ?? {};
      const missing: string[] = [];
      for (const key of KEYS.filter((one) => !keys.map(text).includes(one))) {
        const found = await cluster.kv.get(key);
        if (found === undefined) missing.push(key);
        else assert.equal(found.value, valueAt(key), `seed ${seed}`);
      }
      assert.ok(missing.length <= rows && !(await cluster.kv.get("gone")), `seed ${seed}`);
      await stage.crash(1);
    }
    assert.ok(outcomes.has("starts") && outcomes.has("is salvaged"));
  }));
