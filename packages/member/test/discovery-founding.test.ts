/** When replicas without a list found a cluster, and when they must not. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { at, clusterOf, type Pod, troubleOf, withDiscovery } from "./discovery-scene.ts";

const LONG_MS = 20_000;

function init({ port }: Pod): Promise<unknown> {
  return port.operate({ call: "init" }, true);
}

function assertEmpty(...pods: readonly Pod[]): void {
  assert.deepEqual(pods.map(clusterOf), new Array(pods.length).fill(0));
}

test("discovery-4 the three seats found a cluster by themselves, and no other replica with them", () =>
  withDiscovery(async (stage) => {
    const [, third, first, second] = await stage.startAll(4, 3, 1, 2);
    assert.throws(() => first.member.replica.peek(() => {}), { code: "RAFT_NOT_COMMITTED" });
    await stage.ready([first, second, third], 10_000);
    const voters = first.member.membership.list().filter(({ part }) => part === "voter");
    assert.deepEqual(
      voters.map(({ id, address }) => [id, address]),
      [1, 2, 3].map((id) => [id, at(id)]),
    );
    assert.equal(first.member.replica.status().settingsWarning, undefined);
  }));

test("discovery-4 no number of replicas founds a cluster while a seat is missing", async () => {
  const waits: readonly (readonly [readonly number[], RegExp])[] = [
    [[1, 2, 4, 5], /waits for member 3: .* run `holdfast init` once, in member 1$/],
    [[2, 3, 4, 5], /waits for member 1: start member 1, the replica whose name ends in -0;/],
    [[1000, 2000, 3000], /if this is a new deployment, run `holdfast init` once, in one replica$/],
  ];
  for (const [numbers, text] of waits) {
    await withDiscovery(async (stage) => {
      const pods = await Promise.all(numbers.map((number, nth) => stage.start(number, nth + 1)));
      await stage.clock.sleep(LONG_MS);
      assertEmpty(...pods);
      for (const pod of pods) assert.match(troubleOf(pod), text);
    });
  }
});

test("discovery-4 two replicas in one seat stop the founding", () =>
  withDiscovery(async (stage) => {
    const pods = [...(await stage.startAll(1, 2, 3)), await stage.start(2, 9)] as const;
    await stage.clock.sleep(LONG_MS);
    assertEmpty(...pods);
    assert.match(troubleOf(pods[0]), /two replicas with the number 2: .*HOLDFAST_ID/);
    assert.match(troubleOf(pods[1]), /same number as the replica at 10.0.0.9:7101/);
  }));

test("discovery-1 of two empty replicas that have drawn one number, one stops", () =>
  withDiscovery(async (stage) => {
    const pods = [await stage.start(1234, 1), await stage.start(1234, 2)];
    await stage.clock.sleep(LONG_MS);
    const codes = pods.flatMap(({ failures }) => failures.map((error) => Object(error).code));
    assert.deepEqual(codes, ["NUMBER_TAKEN"]);
  }));

test("discovery-1 an empty replica that has drawn the number of a member stops", () =>
  withDiscovery(async (stage) => {
    const member = await stage.start(1234, 1);
    await member.port.operate({ call: "init" }, true);
    const twin = await stage.start(1234, 2);
    await stage.clock.sleep(LONG_MS);
    assert.match(`${twin.failures}`, /has the number 1234 too: restart this one/);
    await stage.ready([member]);
  }));

test("discovery-2 seats of another deployment at addresses in the answer are not founders", () =>
  withDiscovery(async (stage) => {
    stage.answers.set(1, [1, 2, 3]);
    const first = await stage.start(1, 1);
    for (const host of [2, 3]) await stage.start(host, host, { name: "other" });
    await stage.clock.sleep(LONG_MS);
    assertEmpty(first);
  }));

test("discovery-2 two pods that have swapped addresses are not neighbors", () =>
  withDiscovery(async (stage) => {
    const pods = [await stage.start(1, 1), await stage.start(2, 2, { name: "other" })];
    // Each finds its own address first, and then gets an outdated answer.
    await stage.clock.sleep(1000);
    stage.answers.set(1, [2]).set(2, [1]);
    await stage.clock.sleep(LONG_MS);
    for (const { member } of pods) {
      assert.equal(member.discovery?.survey.answers.length, 1);
      assert.deepEqual(member.discovery?.survey.neighbors, []);
    }
  }));

test("discovery-5 a silent address stops the founding until DNS drops it, and trouble names it", () =>
  withDiscovery(async (stage) => {
    stage.answers.set(1, [1, 2, 3, 7]);
    const pods = await stage.startAll(1, 2, 3);
    await stage.clock.sleep(LONG_MS);
    assertEmpty(...pods);
    assert.match(troubleOf(pods[0]), /waits for 10.0.0.7:7101, .* doesn't answer \(down\)/);
    await assert.rejects(init(pods[0]), /Nothing was changed: this replica waits for 10.0.0.7/);
    stage.answers.clear();
    await stage.ready(pods);
  }));

test("discovery-5 three empty seats found nothing beside a replica with data, or with a list", async () => {
  for (const hasList of [false, true]) {
    await withDiscovery(async (stage) => {
      const old = await stage.start(1, 9, hasList ? { list: { 1: at(9) } } : {});
      if (!hasList) await init(old);
      // It admits nobody, and isn't a twin of seat 1, as it has no neighbors.
      stage.answers.set(9, [9]);
      const pods = await stage.startAll(1, 2, 3);
      await stage.clock.sleep(LONG_MS);
      assertEmpty(...pods);
      const text = hasList ? /10.0.0.9:7101, which has a list/ : /a cluster at 10.0.0.9:7101/;
      assert.match(troubleOf(pods[0]), text);
      await assert.rejects(init(pods[0]), text);
    });
  }
});

test("discovery-5 nothing is founded while DNS fails, has no such name, or lacks the replica", () =>
  withDiscovery(async (stage) => {
    const pods = await stage.startAll(1, 2, 3);
    await stage.clock.sleep(3000);
    const answers: readonly (readonly [readonly number[] | Error, RegExp])[] = [
      [new Error("DNS is down"), /can't find the others: DNS is down/],
      [[], /isn't among the addresses of visits:7101 \(there are none\)/],
      [[2, 3], /isn't among the addresses of visits:7101 \(10.0.0.2:7101, 10.0.0.3:7101\)/],
    ];
    for (const [answer, text] of answers) {
      stage.answers.set(1, answer);
      await assert.rejects(init(pods[0]), text);
      await stage.clock.sleep(3000);
      assertEmpty(...pods);
    }
  }));

test("discovery-6 a new directory counts as empty only after it has run for more than 5 s", () =>
  withDiscovery(async (stage) => {
    const pods = await stage.startAll(1, 2);
    await stage.clock.sleep(LONG_MS);
    const third = await stage.start(3, 3);
    await stage.clock.sleep(5400);
    assertEmpty(...pods);
    await stage.ready([...pods, third]);
  }));

test("discovery-6 answers count for 5 s from the question", () =>
  withDiscovery(async (stage) => {
    // So many addresses are asked in two turns. They lead to a replica that answers slowly.
    const many = Array.from({ length: 40 }, (_, nth) => 100 + nth);
    for (const host of many) stage.names.set(at(host), 3);
    stage.answers.set(1, [1, 2, 3, ...many]);
    stage.onAnswer = () => stage.clock.sleep(2600);
    const pods = await stage.startAll(1, 2, 3);
    await stage.clock.sleep(2 * LONG_MS);
    assertEmpty(...pods);
    stage.onAnswer = () => stage.clock.sleep(2400);
    await stage.ready(pods);
  }));

test("discovery-7 init founds a cluster of one, once, also right after the start", () =>
  withDiscovery(async (stage) => {
    const [one, other] = [await stage.start(1234, 1), await stage.start(2345, 2)];
    await init(one);
    assert.notEqual(clusterOf(one), 0);
    await assert.rejects(init(one), /belongs to a cluster already/);
    await assert.rejects(init(other), /a cluster at 10.0.0.1:7101|belongs to a cluster already/);
    await stage.ready([one]);
  }));

test("discovery-7 two replicas that get init at once don't both found a cluster", () =>
  withDiscovery(async (stage) => {
    const pods = [await stage.start(1234, 1), await stage.start(2345, 2)];
    await stage.clock.sleep(LONG_MS);
    stage.onAnswer = () => stage.clock.sleep(500);
    const outcomes = await Promise.allSettled(pods.map(init));
    assert(outcomes.some(({ status }) => status === "rejected"));
  }));

test("discovery-7 among numbered replicas, only seat 1 accepts init", () =>
  withDiscovery(async (stage) => {
    const [first, second] = await stage.startAll(1, 2);
    const drawn = await stage.start(1234, 9);
    for (const pod of [second, drawn]) await assert.rejects(init(pod), /only member 1 founds/);
    await init(first);
    await stage.ready([first]);
  }));

test("discovery-1 only a directory without a cluster takes another number", () =>
  withDiscovery(async (stage) => {
    const empty = await stage.stop(await stage.start(1234, 1));
    const pod = await stage.start(2345, 1, { disk: empty });
    assert.equal(pod.member.replica.status().lostData, undefined);
    await init(pod);
    const disk = await stage.stop(pod);
    await assert.rejects(stage.start(1234, 1, { disk }), { code: "STORE_IDENTITY" });
    await stage.ready([await stage.start(2345, 1, { disk })]);
  }));
