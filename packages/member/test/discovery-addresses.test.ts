/** How members without a list find each other again, and whom an empty replica joins. */

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  at,
  clusterOf,
  type DiscoveryScene,
  type Pod,
  REPLACE_AFTER_MS,
  troubleOf,
  withDiscovery,
} from "./discovery-scene.ts";

function addressesIn({ member }: Pod): string {
  return member.membership
    .list()
    .map(({ address }) => address)
    .join();
}

async function founded(stage: DiscoveryScene): Promise<readonly [Pod, Pod, Pod]> {
  const pods = await stage.startAll(1, 2, 3);
  await stage.ready(pods);
  return pods;
}

test("discovery-3 all members may get new addresses at once, also each other's", () =>
  withDiscovery(async (stage) => {
    let pods: readonly Pod[] = await founded(stage);
    for (const hosts of [
      [4, 5, 6],
      [5, 6, 4],
    ]) {
      const disks = await Promise.all(pods.map((pod) => stage.stop(pod)));
      pods = await Promise.all(
        disks.map((disk, nth) => stage.start(nth + 1, hosts[nth] ?? 0, { disk })),
      );
      await stage.ready(pods, 10_000);
      await stage.until(() => pods.every((pod) => addressesIn(pod) === hosts.map(at).join()));
    }
  }));

test("discovery-3 a member at a new address is ready while all DNS caches have its old one", () =>
  withDiscovery(async (stage) => {
    const [first, second, third] = await founded(stage);
    for (const host of [1, 2, 9]) stage.answers.set(host, [1, 2, 3]);
    const moved = await stage.start(3, 9, { disk: await stage.stop(third) });
    await stage.ready([first, second, moved], 5000);
  }));

test("discovery-3 members go on while DNS fails, and ask no member that they are connected to", () =>
  withDiscovery(async (stage) => {
    const pods = await founded(stage);
    await stage.clock.sleep(5000);
    stage.calls.length = 0;
    await stage.clock.sleep(10_000);
    assert.deepEqual(
      stage.calls.filter((call) => call.startsWith("who")),
      [],
    );
    for (const { host } of pods) stage.answers.set(host, new Error("DNS is down"));
    const again = await stage.start(3, 3, { disk: await stage.stop(pods[2]) });
    await stage.clock.sleep(5000);
    await stage.ready([pods[0], pods[1], again]);
    assert.equal(again.member.discovery?.survey.isInDns(at(1)), undefined);
  }));

test("identity-7 an empty neighbor at a new address takes the place of the member with its number", () =>
  withDiscovery(async (stage) => {
    const [first, second, third] = await founded(stage);
    await stage.stop(third);
    const empty = await stage.start(3, 9);
    await stage.clock.sleep(REPLACE_AFTER_MS - 2000);
    assert.equal(clusterOf(empty), 0);
    await stage.ready([first, second, empty]);
    await stage.until(() => addressesIn(first) === [1, 2, 9].map(at).join());
  }));

test("identity-8 a member whose log is lost sets its data aside, and joins again", () =>
  withDiscovery(async (stage) => {
    const [first, second, third] = await founded(stage);
    const disk = await stage.stop(third);
    for (const name of disk.names()) if (/wal|\.log/.test(name)) await disk.remove(name);
    const damaged = await stage.start(3, 9, { disk });
    assert.notEqual(damaged.member.replica.status().lostData, undefined);
    await stage.ready([first, second, damaged]);
  }));

test("discovery-2 an empty pod that inherits a member's address and number stays out of its cluster", () =>
  withDiscovery(async (stage) => {
    const [first, , third] = await founded(stage);
    for (const host of [1, 2]) stage.answers.set(host, [1, 2, 3]);
    await stage.stop(third);
    const before = first.member.replica.members;
    const foreign = await stage.start(3, 3, { name: "other" });
    await stage.clock.sleep(3 * REPLACE_AFTER_MS);
    assert.equal(clusterOf(foreign), 0);
    assert.equal(first.member.replica.members, before);
  }));

test("discovery-2 a cluster of one isn't stopped by a deployment whose address it has inherited", () =>
  withDiscovery(async (stage) => {
    const [first, second, third] = await founded(stage);
    await stage.stop(first);
    const lone = await stage.start(1, 1, { name: "other" });
    await lone.member.discovery?.init();
    await stage.clock.sleep(5000);
    assert.deepEqual(lone.failures, []);
    assert.equal(troubleOf(lone), "");
    await stage.ready([second, third]);
  }));

test("discovery-9 a cluster moves from a list by a rolling restart, and keeps its names until then", () =>
  withDiscovery(async (stage) => {
    const list = { 1: "db1:7101", 2: "db2:7101", 3: "db3:7101" };
    for (const [id, name] of Object.entries(list)) stage.names.set(name, Number(id));
    const pods = await Promise.all([1, 2, 3].map((id) => stage.start(id, id, { list })));
    await stage.ready(pods);
    for (const [nth, pod] of pods.entries()) {
      assert.equal(addressesIn(pod), Object.values(list).join());
      pods[nth] = await stage.start(pod.host, pod.host, { disk: await stage.stop(pod) });
      await stage.ready(pods);
      await stage.clock.sleep(6000);
    }
    for (const pod of pods) assert.equal(addressesIn(pod), [1, 2, 3].map(at).join());
  }));
