/**
 * Each obstacle to founding or joining: a replica says what to do, the test does that, and gets a
 * cluster. `discovery-restore.test.ts` does the same for replicas that were restored, and the
 * CLI's `etcd-start.test.ts` and `recovery.test.ts` for tokens and for data that was set aside.
 */

import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { SimDisk } from "@holdfast/virtual";
import {
  at,
  clusterOf,
  type DiscoveryScene,
  type Pod,
  type StartOptions,
  troubleOf,
  withDiscovery,
} from "./discovery-scene.ts";

const LIST = { 1: at(1), 2: at(2), 3: at(3) };

/** The steps resolve with the replicas that must end up ready, and in one cluster. */
function follows(name: string, steps: (stage: DiscoveryScene) => Promise<readonly Pod[]>): void {
  test(`advice leads to a cluster: ${name}`, () =>
    withDiscovery(async (stage) => await stage.ready(await steps(stage), 60_000)));
}

/** The replica is still outside after the time that a founding takes, and says this. */
async function says(stage: DiscoveryScene, pod: Pod, advice: RegExp): Promise<void> {
  await stage.clock.sleep(9000);
  assert.match(troubleOf(pod), advice);
  assert.equal(clusterOf(pod), 0);
}

function init({ port }: Pod): Promise<unknown> {
  return port.operate({ call: "init" }, true);
}

async function restart(
  stage: DiscoveryScene,
  pod: Pod,
  number: number,
  options?: StartOptions,
): Promise<Pod> {
  return await stage.start(number, pod.host, { disk: await stage.stop(pod), ...options });
}

async function startListed(stage: DiscoveryScene): Promise<readonly [Pod, Pod, Pod]> {
  const start = (number: number) => stage.start(number, number, { list: LIST });
  const pods = [await start(1), await start(2), await start(3)] as const;
  await stage.ready(pods);
  return pods;
}

follows("member 1 is late", async (stage) => {
  const pods = await stage.startAll(2, 3);
  await says(stage, pods[0], /start member 1, the replica whose name ends in -0/);
  return [...pods, await stage.start(1, 1)];
});

follows("web-1 to web-3 get numbers", async (stage) => {
  const pods = await stage.startAll(2, 3, 4);
  await says(stage, pods[0], /restart the replicas with HOLDFAST_ID set to 1, 2, 3/);
  return await Promise.all(pods.map((pod, nth) => restart(stage, pod, nth + 1)));
});

follows("web-1 to web-3 give up their names, and get init", async (stage) => {
  const [one, ...others] = await stage.startAll(2, 3, 4);
  const advice = /restart all of them without HOLDFAST_ID/;
  await assert.rejects(init(one), advice);
  const first = await restart(stage, one, 1000);
  await says(stage, first, advice);
  const rest = await Promise.all(others.map((pod) => restart(stage, pod, 1000 + pod.host)));
  await says(stage, first, /run `holdfast init` once, in one replica/);
  await init(first);
  return [first, ...rest];
});

follows("there are only two numbered replicas", async (stage) => {
  const [first, second] = await stage.startAll(1, 2);
  await says(stage, second, /run `holdfast init` once, in member 1/);
  await assert.rejects(init(second), /run the command in the replica whose name ends in -0/);
  await init(first);
  return [first, second];
});

follows("two replicas have one name", async (stage) => {
  const [pods, twin] = [await stage.startAll(1, 2), await stage.start(2, 3)];
  for (const pod of [pods[0], twin]) await says(stage, pod, /give each .*HOLDFAST_ID of its own/);
  return [...pods, await restart(stage, twin, 3)];
});

follows("a replica has drawn the number of a member", async (stage) => {
  const first = await stage.start(1234, 1);
  await init(first);
  const twin = await stage.start(1234, 2);
  await says(stage, twin, /restart this one to draw again/);
  return [first, await restart(stage, twin, 2345)];
});

const WRONG_ANSWERS = {
  fails: [new Error("DNS is down"), /it goes on once DNS answers/],
  "has only ready replicas": [[], /the name must have the address of each replica/],
  "has a replica that is gone": [[1, 2, 3, 9], /10.0.0.9:7101, .* take it out of DNS/],
} as const;

for (const [fault, [answer, advice]] of Object.entries(WRONG_ANSWERS)) {
  follows(`DNS ${fault}`, async (stage) => {
    for (const host of [1, 2, 3]) stage.answers.set(host, answer);
    const pods = await stage.startAll(1, 2, 3);
    await says(stage, pods[0], advice);
    stage.answers.clear();
    return pods;
  });
}

follows("a replica in DNS doesn't run", async (stage) => {
  stage.answers.set(1, [1, 2, 3]);
  const pods = await stage.startAll(1, 2);
  await says(stage, pods[0], /10.0.0.3:7101, .* start that replica/);
  return [...pods, await stage.start(3, 3)];
});

follows("the name also has another process group", async (stage) => {
  stage.strangers.set("visits", [9]);
  const waiting = await stage.start(1001, 1);
  await assert.rejects(init(waiting), /set HOLDFAST_DISCOVER to a name that has only the replicas/);
  const group = { name: "app", dnsName: "app.process.visits.internal:7101" };
  const first = await restart(stage, waiting, 1001, group);
  await init(first);
  // Such an address keeps no replica from joining a cluster that exists.
  stage.strangers.set("app", [9]);
  return [first, await stage.start(1002, 2, group)];
});

follows("a sidecar swallows the answers", async (stage) => {
  stage.onAnswer = () => new Promise(() => {});
  const pods = await stage.startAll(1, 2, 3);
  await says(stage, pods[0], /no answer in time.* let its port bypass any sidecar/);
  stage.onAnswer = () => {};
  return pods;
});

follows("a sidecar swallows only what a replica sends to itself", async (stage) => {
  stage.onAnswer = (from, to) => (to === at(from) ? new Promise(() => {}) : undefined);
  const pods = await stage.startAll(1, 2, 3);
  await says(stage, pods[1], /10\.0\.0\.2:7101, which is its own address.* bypass any sidecar/);
  stage.onAnswer = () => {};
  return pods;
});

follows("the cluster uses another name", async (stage) => {
  const first = await stage.start(1, 1);
  await init(first);
  stage.strangers.set("all", [1]);
  const second = await stage.start(2, 2, { name: "all" });
  await says(stage, second, /give all replicas the same HOLDFAST_DISCOVER/);
  return [first, await restart(stage, second, 2)];
});

follows("a member still has a list", async (stage) => {
  const first = await stage.start(1, 1, { list: { 1: at(1) } });
  const second = await stage.start(2, 2);
  await says(stage, second, /once all its members use discovery/);
  return [await restart(stage, first, 1), second];
});

follows("the cluster has no majority", async (stage) => {
  const [first, second, third] = await stage.startAll(1, 2, 3);
  await stage.ready([first, second, third]);
  const [disk] = [await stage.stop(second), await stage.stop(third)];
  const fourth = await stage.start(4, 4);
  await says(stage, fourth, /at 10.0.0.1:7101, .* do what the log of that member says/);
  assert.match(troubleOf(first), /misses members 2 and 3 .* back with their volumes/);
  return [first, await stage.start(2, 2, { disk }), fourth];
});

follows("the cluster is full", async (stage) => {
  const pods = await stage.startAll(...Array.from({ length: 14 }, (_, nth) => nth + 1));
  const last = await stage.start(15, 15);
  await stage.ready([...pods, last], 60_000);
  const further = await stage.start(16, 16);
  await stage.until(() => /one that was scaled away makes way/.test(troubleOf(further)));
  await stage.stop(last);
  return [...pods, further];
});

function newFolder(): SimDisk {
  return new SimDisk({ random: () => 0 });
}

/** Resolves with the folder that a cluster of one has written a backup to, and with its member. */
async function backUp(
  stage: DiscoveryScene,
  folder = newFolder(),
): Promise<readonly [SimDisk, Pod]> {
  const pod = await stage.start(1, 9, { folder, name: "earlier" });
  await init(pod);
  await stage.until(() => pod.member.backups?.status.file !== undefined);
  return [folder.copy(), pod];
}

follows("only a replica that can't get init has backups", async (stage) => {
  const [folder, old] = await backUp(stage);
  await stage.stop(old);
  const second = await stage.start(2, 2, { folder, restore: true });
  const waiting = await stage.start(1, 1);
  await assert.rejects(init(waiting), /has backups: copy the newest backup .* backup.restore/);
  const first = await restart(stage, waiting, 1, { folder: folder.copy(), restore: true });
  await init(first);
  assert.notEqual(first.member.replica.origin, undefined);
  return [first, second];
});

follows("the replica that gets init lacks the newest backup", async (stage) => {
  const folder = newFolder();
  const [older, old] = await backUp(stage, folder);
  const key = Uint8Array.of(1);
  await old.member.store.execute({ kind: "put", key, value: key });
  await stage.clock.sleep(6000);
  await stage.stop(old);
  const first = await stage.start(1, 1, { folder: older, restore: true });
  const second = await stage.start(2, 2, { folder: folder.copy(), restore: true });
  const refusal = String(await init(first).catch(String));
  const [, name] = /lacks the newest backup: copy (\S+) from member 2/.exec(refusal) ?? [];
  assert(name !== undefined, refusal);
  const copy = await older.create(name);
  copy.write(0, folder.bytesOf(name));
  await copy.close();
  await init(first);
  assert.equal((await first.member.store.range({ key })).kvs.length, 1);
  return [first, second];
});

follows("another founder doesn't say which backups it has", async (stage) => {
  const [[folder, old], broken] = [await backUp(stage), newFolder()];
  await stage.stop(old);
  const unmounted = mock.method(broken, "list", () => Promise.reject(new Error("ENOENT")));
  const first = await stage.start(1, 1, { folder, restore: true });
  const others = [await stage.start(2, 2, { folder: broken }), await stage.start(3, 3)];
  await says(stage, first, /until 10.0.0.2:7101 says .* can read its folder for backups/);
  unmounted.mock.restore();
  await stage.until(() => first.member.replica.origin !== undefined);
  return [first, ...others];
});

follows("the cluster of the backups still runs", async (stage) => {
  const [folder, old] = await backUp(stage);
  const first = await stage.start(1, 1, { folder, restore: true });
  await assert.rejects(init(first), /still has a member at 10.0.0.9:7101: .* or stop it/);
  await stage.stop(old);
  await init(first);
  return [first];
});

follows("the backups are those of another deployment", async (stage) => {
  const [folder, old] = await backUp(stage);
  await stage.stop(old);
  const options = { folder, restore: true, dnsName: "staging:7101" };
  const waiting = await stage.start(1, 1, options);
  await assert.rejects(init(waiting), /give this one a folder of its own/);
  const first = await restart(stage, waiting, 1, { ...options, folder: newFolder() });
  await init(first);
  return [first];
});

follows("the backups can't be read, and then are damaged", async (stage) => {
  const [folder, old] = await backUp(stage);
  await stage.stop(old);
  for (const name of folder.names()) folder.flipBit(name, folder.bytesOf(name).length >> 1, 0);
  const unmounted = mock.method(folder, "list", () => Promise.reject(new Error("ENOENT")));
  const first = await stage.start(1, 1, { folder, restore: true });
  const others = await stage.startAll(2, 3);
  await says(stage, first, /create the directory, or check its volume/);
  unmounted.mock.restore();
  await says(stage, first, /are damaged: .* move them out/);
  for (const name of folder.names()) await folder.remove(name);
  return [first, ...others];
});

follows("only a replica without backup.restore has a sound backup", async (stage) => {
  const [folder, old] = await backUp(stage);
  await stage.stop(old);
  const damaged = folder.copy();
  for (const name of damaged.names()) damaged.flipBit(name, damaged.bytesOf(name).length >> 1, 0);
  const first = await stage.start(1, 1, { folder: damaged, restore: true });
  const [second, third] = [
    await stage.start(2, 2, { folder: folder.copy() }),
    await stage.start(3, 3),
  ];
  await says(stage, first, /member 2 has the newest backup, .* set backup.restore there too/);
  return [first, await restart(stage, second, 2, { folder, restore: true }), third];
});

follows("the list of an empty member has no member of the cluster that calls it", async (stage) => {
  const [first, second, old] = await startListed(stage);
  await stage.stop(old);
  const third = await stage.start(3, 3, { list: { 3: at(3), 4: at(4) } });
  await says(stage, third, /to join that one, list a member of it/);
  return [first, second, await restart(stage, third, 3, { list: { 1: at(1), 3: at(3) } })];
});

follows("a listed founder is missing", async (stage) => {
  const start = (number: number) => stage.start(number, number, { list: LIST });
  const pods = [await start(1), await start(2)] as const;
  await says(stage, pods[0], /waiting for member 3: .* once all its members are running/);
  return [...pods, await start(3)];
});

follows("a listed member wasn't added", async (stage) => {
  const pods = await startListed(stage);
  const fourth = await stage.start(4, 4, { list: { ...LIST, 4: at(4) } });
  await says(stage, fourth, /run `holdfast member add`/);
  await pods[0].member.membership.change({ do: "add", id: 4, address: at(4) });
  return [...pods, fourth];
});

follows("a listed member has a new disk and address", async (stage) => {
  const [first, second, old] = await startListed(stage);
  const third = await stage.start(3, 9, { list: { ...LIST, 3: at(9) } });
  await says(stage, third, /wait a minute after it has stopped/);
  await stage.stop(old);
  await stage.until(() => /run `holdfast member replace 3 --at ADDRESS`/.test(troubleOf(third)));
  await first.member.membership.change({ do: "replace", id: 3, address: at(9) });
  return [first, second, third];
});
