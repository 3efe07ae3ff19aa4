/** Replicas that are found by a name come back from their backups (fault:all-disks-lost). */

import assert from "node:assert/strict";
import { test } from "node:test";
import { foundCluster, readImage } from "@holdfast/replica";
import { Random, SimDisk } from "@holdfast/virtual";
import { candidatesIn } from "../src/backups/backup-choice.ts";
import { BackupFolder } from "../src/backups/backup-folder.ts";
import {
  at,
  clusterOf,
  DATE_MS,
  type DiscoveryScene,
  type Pod,
  troubleOf,
  withDiscovery,
} from "./discovery-scene.ts";

const key = new TextEncoder().encode("key");
const newFolder = (): SimDisk => new SimDisk({ random: () => 0 });

/** A cluster writes each value, and is lost. Resolves with a copy of its folder for each. */
async function lose(scene: DiscoveryScene, ...values: number[]): Promise<SimDisk[]> {
  const folder = newFolder();
  const first = await scene.start(1, 1, { folder });
  const pods = [first, ...(await scene.startAll(2, 3))];
  await scene.ready(pods);
  const copies: SimDisk[] = [];
  for (const value of values) {
    await first.member.store.execute({ kind: "put", key, value: Uint8Array.of(value) });
    const writtenAt = scene.clock.now();
    await scene.until(
      () => (first.member.backups?.status.ageMs ?? 0) < scene.clock.now() - writtenAt,
    );
    copies.push(folder.copy());
  }
  await scene.stopAll();
  return copies;
}

/** What `holdfast snapshot restore` writes. */
async function restored(
  scene: DiscoveryScene,
  from: SimDisk,
  number: number,
  how: { isRecovered?: true } = {},
): Promise<SimDisk> {
  const folder = new BackupFolder(from);
  const { holdings } = await folder.read();
  const disk = new SimDisk({ random: () => 0 });
  const random = new Random(number);
  const date = Math.floor(DATE_MS + scene.clock.now());
  await folder.open(holdings[0]?.newest?.name ?? "", ({ clusterId, meta }, chunks) => {
    const state = { snapshot: { meta, chunks }, entries: [], floor: date * 1000 };
    return foundCluster(disk, number, { ...state, from: { clusterId, date, ...how } }, () =>
      random.word(),
    );
  });
  return disk.copy({ clock: scene.clock });
}

async function assertBack(scene: DiscoveryScene, pods: readonly Pod[], value: number) {
  const voters = ({ member }: Pod) =>
    member.membership.list().filter(({ part }) => part === "voter");
  await scene.until(() => pods.every((pod) => voters(pod).length === 3), 90_000);
  await scene.ready(pods);
  for (const { member } of pods) {
    const { kvs } = await member.store.range({ key });
    assert.equal(kvs[0]?.value[0], value);
  }
}

test("restore-2 after a restore on any replica, the others are admitted, and three vote", () =>
  withDiscovery(async (scene) => {
    const [folder = newFolder()] = await lose(scene, 7);
    const disk = await restored(scene, folder, 3);
    const pods = [await scene.start(3, 3, { disk }), ...(await scene.startAll(1, 2, 4))];
    await assertBack(scene, pods, 7);
  }));

test("local-reads-3 no founder shows the empty state while a backup is being restored", () =>
  withDiscovery(async (scene) => {
    const [folder, list] = [newFolder(), { 1: at(1), 2: at(2), 3: at(3) }];
    const { member: lost } = await scene.start(1, 1, { folder, list });
    for (const number of [2, 3]) await scene.start(number, number, { list });
    await lost.store.execute({ kind: "put", key, value: Uint8Array.of(7) });
    await scene.clock.sleep(5000);
    await scene.stopAll();
    const pods: Pod[] = [];
    // Member 1 has lost its backups too.
    for (const number of [1, 2, 3]) {
      const own = number === 1 ? newFolder() : folder.copy({ clock: scene.clock });
      pods.push(await scene.start(number, number, { list, folder: own, restore: true }));
    }
    let isAsked = false;
    scene.onAnswer = (_from, to) => {
      isAsked ||= to === at(1) && scene.calls.some((call) => call.match(`^backups . ${to}`));
    };
    const shown = new Set<string>();
    const look = (): undefined => {
      for (const { host, member } of pods.slice(isAsked ? 0 : 1)) {
        const { store } = member.machine.store;
        try {
          shown.add(
            `${host} ${member.replica.peek(() => (store.revision > 1 ? "data" : "empty"))}`,
          );
        } catch (error) {
          assert.equal(Object(error).reason, "no-leader");
        }
      }
    };
    for (const { disk } of pods) disk.beforeOperation = look;

    await assertBack(scene, pods, 7);

    look();
    assert.deepEqual([...shown].sort(), ["1 data", "2 data", "3 data"]);
  }));

test("restore-12 a caller that is not a member can't make a restored cluster give way", () =>
  withDiscovery(async (scene) => {
    const [folder = newFolder()] = await lose(scene, 7);
    const pod = await scene.start(1, 1, { disk: await restored(scene, folder, 1) });
    const defeat = { to: "rival", number: 2 };

    for (const proof of [undefined, "give-way undefined"])
      await pod.port.operate({ call: "give-way", defeat, proof }, true);

    await scene.ready([pod]);
  }));

test("restore-3 a restored replica that has served stays, also beside a newer backup", () =>
  withDiscovery(async (scene) => {
    const [older = newFolder(), newer = newFolder()] = await lose(scene, 7, 8);
    const early = await scene.start(2, 2, { disk: await restored(scene, older, 2) });
    await early.member.store.execute({ kind: "put", key, value: Uint8Array.of(9) });
    const late = await scene.start(1, 1, { disk: await restored(scene, newer, 1) });

    await scene.until(() => late.failures.length > 0);

    assert.equal(Object(late.failures[0]).code, "RESTORED_TWICE");
    assert.match(
      `${late.failures[0]}`,
      /newer data than member 2.* with an empty one.* joins member 2/,
    );
    await scene.stop(late);
    await assertBack(scene, [early, ...(await scene.startAll(1, 3))], 9);
  }));

test("restore-3 restored replicas that can't reach each other don't serve, and the newer stays", () =>
  withDiscovery(async (scene) => {
    const [older = newFolder(), newer = newFolder()] = await lose(scene, 7, 8);
    for (const host of [1, 2]) scene.answers.set(host, [1, 2]);
    scene.cutOff.add(1);
    const first = await scene.start(1, 1, { disk: await restored(scene, older, 1) });
    const second = await scene.start(2, 2, { disk: await restored(scene, newer, 2) });
    await scene.clock.sleep(20_000);
    assert.match(troubleOf(second), /was restored, and serves once .* waits for 10.0.0.1:7101/);

    scene.cutOff.clear();
    await scene.until(() => first.failures.length > 0);

    assert.match(troubleOf(second), /was restored/);
    await scene.stop(first);
    scene.answers.clear();
    await assertBack(scene, [second, ...(await scene.startAll(1, 3))], 8);
  }));

test("restore-3 a restored replica names each lost one in DNS, and serves if its advice is followed", () =>
  withDiscovery(async (scene) => {
    const [folder = newFolder()] = await lose(scene, 7);
    scene.answers.set(1, [1, 2, 9]);
    const pod = await scene.start(1, 1, { disk: await restored(scene, folder, 1) });
    await scene.clock.sleep(20_000);
    assert.match(troubleOf(pod), /are empty.* 10.0.0.2:7101.* start that replica/);

    const others = await scene.startAll(2, 3);
    await scene.until(() => /10.0.0.9:7101.* take it out of DNS/.test(troubleOf(pod)));
    scene.answers.clear();

    await assertBack(scene, [pod, ...others], 7);
  }));

test("restore-3 of two that have served while DNS hid them, one stops and says so", () =>
  withDiscovery(async (scene) => {
    const [folder = newFolder()] = await lose(scene, 7);
    const pods: Pod[] = [];
    for (const host of [1, 2]) {
      scene.answers.set(host, [host]);
      pods.push(await scene.start(host, host, { disk: await restored(scene, folder, host) }));
    }
    await scene.until(() => pods.every((pod) => troubleOf(pod) === ""));

    scene.answers.clear();
    await scene.clock.sleep(10_000);

    const failures = pods.flatMap((pod) => pod.failures);
    assert.equal(failures.length, 1);
    assert.match(
      `${failures[0]}`,
      /the same data, and this member may have served calls too. Keep a copy/,
    );
  }));

for (const [late, sentence] of [
  [0, /member 1 was restored from newer data\. Keep a copy/],
  [1, /this member was restored from newer data than member 1\. Keep a copy/],
] as const) {
  test(`restore-3 a member that starts late hears whose data is newer: ${sentence}`, () =>
    withDiscovery(async (scene) => {
      const folders = await lose(scene, 7, 8);
      const diskOf = (nth: number, host: number) =>
        restored(scene, folders[nth] ?? newFolder(), host);
      const first = await scene.start(1, 1, { disk: await diskOf(1 - late, 1) });
      await scene.until(() => troubleOf(first) === "");

      const failure = await scene.start(2, 2, { disk: await diskOf(late, 2) }).then(
        (pod) => scene.until(() => pod.failures.length > 0).then(() => pod.failures[0]),
        (error) => error,
      );

      assert.match(`${failure}`, sentence);
    }));
}

test("restore-3 a restored replica doesn't serve beside the empty cluster of the others", () =>
  withDiscovery(async (scene) => {
    const [folder = newFolder()] = await lose(scene, 7);
    const empty = await scene.startAll(1, 2, 3);
    await scene.ready(empty);
    await scene.stop(empty[0]);

    const pod = await scene.start(1, 1, { disk: await restored(scene, folder, 1) });
    await scene.clock.sleep(20_000);

    assert.match(troubleOf(pod), /the replica at 10.0.0.2:7101 has another cluster: .* empty dir/);
    for (const other of empty.slice(1)) await scene.stop(other);
    await assertBack(scene, [pod, ...(await scene.startAll(2, 3))], 7);
  }));

test("restore-3 a recovered replica serves although lost ones are in DNS, and warns if one returns", () =>
  withDiscovery(async (scene) => {
    const folder = newFolder();
    const old = [await scene.start(1, 1, { folder }), ...(await scene.startAll(2, 3))] as const;
    await scene.until(() => old[0].member.backups?.status.file !== undefined);
    const minority = await scene.stop(old[2]);
    await scene.stopAll();
    scene.answers.set(1, [1, 2, 3]);

    const disk = await restored(scene, folder.copy(), 1, { isRecovered: true });
    await scene.ready([await scene.start(1, 1, { disk })]);

    await scene.start(3, 3, { disk: minority });
    await scene.clock.sleep(20_000);
    assert.equal(scene.warnings.length, 2, "each of the two warns once");
    assert.match(scene.warnings.join(), /but the replica at 10.0.0.3:7101 has cluster \d+/);
  }));

test("restore-7 the backups of a deployment with another name aren't restored", () =>
  withDiscovery(async (scene) => {
    const [folder] = await lose(scene, 7);
    const options = { folder, restore: true, dnsName: "staging:7101" };
    const pods: Pod[] = [];
    for (const number of [1, 2, 3]) pods.push(await scene.start(number, number, options));

    await scene.until(() => pods.some((pod) => /had another DNS name/.test(troubleOf(pod))));

    assert.deepEqual(pods.map(clusterOf), [0, 0, 0]);
  }));

test("restore-7 after a move to another name, an idle cluster writes a backup with that name", () =>
  withDiscovery(async (scene) => {
    const folder = newFolder();
    const list = { 1: "10.0.0.1:7101" };
    const listed = await scene.start(1, 1, { folder, list });
    await scene.until(() => listed.member.backups?.status.file !== undefined);

    const { member } = await scene.start(1, 1, { folder, disk: await scene.stop(listed) });

    await scene.until(() => member.backups?.status.file?.includes("-name-") === true);
  }));

test("restore-7 an idle cluster that has moved is still found by the addresses in its backup", () =>
  withDiscovery(async (scene) => {
    const folder = newFolder();
    const first = await scene.start(1, 1, { folder });
    await first.member.discovery?.init();
    await scene.until(() => first.member.backups?.status.file !== undefined);
    await scene.start(1, 7, { folder, disk: await scene.stop(first) });
    await scene.clock.sleep(10_000);

    const { holdings } = await new BackupFolder(folder).read();
    const name = holdings[0]?.newest?.name ?? "";
    const { nodes } = readImage(name, folder.bytesOf(name), undefined).meta.members;
    assert.equal(nodes[0]?.address, at(7));
  }));

test("a volume that returns after its cluster was restored says how it can join", () =>
  withDiscovery(async (scene) => {
    const folder = newFolder();
    const old = [await scene.start(1, 1, { folder }), ...(await scene.startAll(2, 3, 4))] as const;
    await scene.ready(old);
    await scene.until(() => old[0].member.backups?.status.file !== undefined);
    const disk = await scene.stop(old[3]);
    await scene.stopAll();
    await scene.ready([await scene.start(1, 1, { disk: await restored(scene, folder.copy(), 1) })]);

    const returned = await scene.start(4, 4, { disk });

    await scene.until(() => /restored from this one: .* move its dir/.test(troubleOf(returned)));
  }));

test("restore-10 the seats wait for a replica that has restored a backup and then left DNS", () =>
  withDiscovery(async (scene) => {
    const [older, newer] = await lose(scene, 7, 8);
    const fourth = await scene.start(4, 4, { folder: newer, restore: true });
    const seats: Pod[] = [];
    for (const number of [1, 2, 3]) {
      seats.push(await scene.start(number, number, { folder: older, restore: true }));
    }
    await scene.until(() => clusterOf(fourth) !== 0);
    const disk = await scene.stop(fourth);

    await scene.clock.sleep(20_000);

    assert.deepEqual(seats.map(clusterOf), [0, 0, 0]);
    assert.match(seats.map(troubleOf).join(), /waits for member 4, .* isn't in DNS any more/);
    await assertBack(scene, [...seats, await scene.start(4, 4, { disk })], 8);
  }));

test("restore-5 the seats found no empty cluster, and the replica with the newest backup restores it", () =>
  withDiscovery(async (scene) => {
    const [older, newer] = await lose(scene, 7, 8);
    const pods = [
      await scene.start(4, 4, { folder: newer, restore: true }),
      await scene.start(2, 2, { folder: older, restore: true }),
      await scene.start(3, 3),
    ];
    await scene.clock.sleep(20_000);
    assert.deepEqual(pods.map(clusterOf), [0, 0, 0], "seat 1 is missing, and may have the cluster");

    pods.push(await scene.start(1, 1, { folder: newFolder(), restore: true }));

    await assertBack(scene, pods, 8);
  }));

for (const isPadded of [false, true]) {
  test(`restore-4 the newest backup is restored if ${isPadded ? "etcdctl" : "holdfast"} has saved it`, () =>
    withDiscovery(async (scene) => {
      const [folder = newFolder(), later = newFolder()] = await lose(scene, 7, 8);
      const { holdings } = await new BackupFolder(later).read();
      const image = later.bytesOf(holdings[0]?.newest?.name ?? "");
      const file = await folder.create("monday.snap");
      file.write(0, image);
      // Zeros up to a multiple of 512 bytes, and a SHA-256.
      if (isPadded) file.write(image.length, new Uint8Array((-image.length & 511) + 32));

      const first = await scene.start(1, 1, { folder, restore: true });

      await assertBack(scene, [first, ...(await scene.startAll(2, 3))], 8);
    }));
}

test("restore-4 an idle cluster that runs again after a restore was given up isn't passed over", () =>
  withDiscovery(async (scene) => {
    const folder = newFolder();
    const options = { folder, list: { 1: at(1) } };
    const writeAndStop = async (pod: Pod, value?: number): Promise<SimDisk> => {
      if (value) await pod.member.store.execute({ kind: "put", key, value: Uint8Array.of(value) });
      await scene.clock.sleep(15_000);
      return await scene.stop(pod);
    };
    const old = await writeAndStop(await scene.start(1, 1, options), 7);
    const disk = await restored(scene, folder, 1);
    await writeAndStop(await scene.start(1, 1, { ...options, disk }), 8);
    const candidates = async () => candidatesIn((await new BackupFolder(folder).read()).holdings);
    assert.equal((await candidates()).length, 1);
    const files = folder.names();

    await writeAndStop(await scene.start(1, 1, { ...options, disk: old }));

    const empty = await scene.start(1, 1, { ...options, restore: true });
    await scene.clock.sleep(5000);
    assert.match(troubleOf(empty), /Which one is this deployment/);
    assert.equal(folder.names().filter((name) => !files.includes(name)).length, 1);
  }));

test("restore-5 an address that is silent stops a restore, as it may have the old cluster", () =>
  withDiscovery(async (scene) => {
    const [folder] = await lose(scene, 7);
    const pods: Pod[] = [];
    for (const number of [1, 2, 3]) {
      scene.answers.set(number, [1, 2, 3, 9]);
      pods.push(await scene.start(number, number, { folder, restore: true }));
    }
    await scene.clock.sleep(20_000);
    assert.deepEqual(pods.map(clusterOf), [0, 0, 0]);

    scene.answers.clear();

    await assertBack(scene, pods, 7);
  }));

test("restore-5 a replica with backups keeps its veto while it closes", () =>
  withDiscovery(async (scene) => {
    const [folder] = await lose(scene, 7);
    const closing = await scene.start(2, 2, { folder, restore: true });
    await closing.member.restorer?.close();

    const others = await scene.startAll(1, 3);
    await scene.clock.sleep(20_000);

    assert.deepEqual(others.map(clusterOf), [0, 0]);
  }));

test("restore-6 without seats, init restores the backup, but only where the newest one is", () =>
  withDiscovery(async (scene) => {
    const [older, newer] = await lose(scene, 7, 8);
    const none = await scene.start(1001, 1, { folder: newFolder(), restore: true });
    const behind = await scene.start(1002, 2, { folder: older, restore: true });
    const equal = await scene.start(1003, 3, { folder: newer, restore: true });
    const chosen = await scene.start(1004, 4, { folder: newer, restore: true });
    await scene.clock.sleep(20_000);
    assert.match(troubleOf(chosen), /to restore the newest backup, run `holdfast init`/);
    const init = async ({ port }: Pod) => await port.operate({ call: "init" }, true);

    await assert.rejects(init(none), /has backups: run the command there/);
    await scene.clock.sleep(3000);
    await assert.rejects(init(behind), /lacks the newest backup/);
    await scene.clock.sleep(3000);
    assert.deepEqual(await init(chosen), { restoredFrom: chosen.member.replica.origin?.clusterId });
    assert.notEqual(chosen.member.replica.origin, undefined);

    await assertBack(scene, [none, behind, equal, chosen], 8);
  }));
