/** Automatic changes of members in a cluster with discovery, with the default times. */

import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { membersOf } from "@holdfast/raft";
import { joinedId } from "@holdfast/replica";
import { type ClusterView, decide, type MemberView } from "../src/autopilot/policy.ts";
import { raise } from "../src/health/health.ts";
import {
  at,
  type DiscoveryScene,
  type Pod,
  REPLACE_AFTER_MS,
  troubleOf,
  withDiscovery,
} from "./discovery-scene.ts";

const MINUTE_MS = 60_000;

/** Such as `1 2 3 +4`: the voters, and the others with a plus. */
function membersAt({ member }: Pod): string {
  const list = member.membership.list();
  return list.map(({ id, part }) => (part === "voter" ? `${id}` : `+${id}`)).join(" ");
}

async function untilMembers(stage: DiscoveryScene, pod: Pod, members: string): Promise<void> {
  const isSettled = (): boolean => pod.member.replica.members.goal.length === 0;
  await stage.until(() => membersAt(pod) === members && isSettled(), MINUTE_MS);
}

/** The first one gets `init`, and leads. */
async function startByInit<T extends readonly number[]>(
  stage: DiscoveryScene,
  ...numbers: T
): Promise<{ [K in keyof T]: Pod }> {
  const pods = await stage.startAll(...numbers);
  const all: readonly Pod[] = pods;
  await all[0]?.member.discovery?.init();
  await stage.ready(all);
  return pods;
}

/** Resolves with the ms that it took. */
async function handOver(stage: DiscoveryScene, pod: Pod, graceMs = 5000): Promise<number> {
  const from = stage.clock.now();
  await pod.member.handOver?.(graceMs);
  return stage.clock.now() - from;
}

function view(id: number, more: Partial<MemberView> = {}): MemberView {
  const plain = { priority: 1, isClosing: false, isLoading: false, hasSetback: false };
  return { id, health: "stable", ...plain, ...more };
}

test("votes-2 votes-3 a cluster of one gets three voters at once, and then makes no more calls", () =>
  withDiscovery(async (stage) => {
    const [first] = await startByInit(stage, 1, 2);
    await stage.clock.sleep(MINUTE_MS);
    assert.equal(membersAt(first), "1 +2");
    await stage.startAll(3, 4);
    await untilMembers(stage, first, "1 2 3 +4");
    assert.deepEqual(stage.changes, [
      `admits member 2 at ${at(2)} as a learner`,
      `admits member 3 at ${at(3)} as a learner`,
      `admits member 4 at ${at(4)} as a learner`,
      "promotes members 2 and 3, so that three members vote",
    ]);
    await stage.clock.sleep(5000);
    const { length } = stage.calls;
    await stage.clock.sleep(MINUTE_MS);
    assert.deepEqual(stage.calls.slice(length), []);
  }));

test("votes-4 votes-6 a silent seat loses its vote, and gets it back with an empty directory", () =>
  withDiscovery(async (stage) => {
    const [first, , third] = await startByInit(stage, 1, 2, 3, 4);
    await untilMembers(stage, first, "1 2 3 +4");
    await stage.stop(third);
    await stage.clock.sleep(REPLACE_AFTER_MS - 500);
    assert.equal(membersAt(first), "1 2 3 +4");
    await untilMembers(stage, first, "1 2 +3 4");
    await stage.start(3, 9);
    await untilMembers(stage, first, "1 2 3 +4");
    assert.deepEqual(stage.changes.slice(4), [
      "moves the vote of member 3, which has been silent for 10 s, to member 4",
      `replaces member 3 with a new directory at ${at(9)}`,
      "returns the vote of member 4 to member 3, as the first three replicas stay longest",
    ]);
  }));

test("votes-1 an operator can have five voters, and can go back to one", () =>
  withDiscovery(async (stage) => {
    const [first, second, ...others] = await startByInit(stage, 1, 2, 3, 4, 5, 6);
    const { membership } = first.member;
    await untilMembers(stage, first, "1 2 3 +4 +5 +6");
    for (const id of [4, 5]) await membership.change({ do: "promote", id });
    await stage.stop(others[2]);
    await untilMembers(stage, first, "1 2 3 4 +5 6");
    for (const pod of others.toReversed()) {
      await stage.stop(pod);
      await membership.change({ do: "remove", id: pod.host });
    }
    await membership.change({ do: "remove", id: 2 });
    await untilMembers(stage, first, "1 +2");
    await stage.stop(second);
    await first.member.replica.read(() => {});
  }));

test("votes-4 the learner with the highest priority gets the vote", () =>
  withDiscovery(async (stage) => {
    const [first, , third] = await startByInit(stage, 1, 2, 3, 4, 5);
    await untilMembers(stage, first, "1 2 3 +4 +5");
    await first.member.membership.setPriority(4, 0);
    await stage.stop(third);
    await untilMembers(stage, first, "1 2 +3 +4 5");
  }));

test("votes-4 a learner that reports a flaw gets no vote", () =>
  withDiscovery(async (stage) => {
    const [first, , third, fourth] = await startByInit(stage, 1, 2, 3, 4);
    await untilMembers(stage, first, "1 2 3 +4");
    const [problem] = raise("differs-quarantined", "differs");
    const differing = mock.getter(fourth.member.machine, "problems", () => [problem]);
    await stage.stop(third);
    await stage.clock.sleep(MINUTE_MS);
    assert.equal(membersAt(first), "1 2 3 +4");
    differing.mock.restore();
    await untilMembers(stage, first, "1 2 +3 4");
  }));

test("votes-4 the time in which the leader stands still doesn't count as silence", () =>
  withDiscovery(async (stage) => {
    const [first, second] = await startByInit(stage, 1, 2);
    await stage.stop(second);
    await stage.clock.sleep(5000);
    const now = stage.clock.now.bind(stage.clock);
    mock.method(stage.clock, "now", () => now() + 20 * MINUTE_MS);
    await stage.clock.sleep(MINUTE_MS);
    assert.equal(membersAt(first), "1 +2");
  }));

test("votes-5 a closing leader hands over its vote, and a voter without a learner doesn't wait", () =>
  withDiscovery(async (stage) => {
    const [first, second, third] = await startByInit(stage, 1001, 1002, 1003, 1004);
    await untilMembers(stage, first, "1001 1002 1003 +1004");
    assert.ok((await handOver(stage, first)) < 2000);
    assert.equal(membersAt(second), "+1001 1002 1003 1004");
    assert.equal(
      stage.changes.at(-1),
      "moves the vote of member 1001, which is closing, to member 1004",
    );
    await stage.stop(first);
    await stage.clock.sleep(2000);
    assert.ok((await handOver(stage, third)) < 100);
    assert.equal(membersAt(second), "+1001 1002 1003 1004");
  }));

test("votes-5 a closing voter waits no longer than graceMs, or than 3 s without a leader", () =>
  withDiscovery(async (stage) => {
    const [first, second, third, fourth] = await startByInit(stage, 1001, 1002, 1003, 1004);
    await untilMembers(stage, first, "1001 1002 1003 +1004");
    const [problem] = raise("checking-state", "checks");
    mock.getter(fourth.member.machine, "problems", () => [problem]);
    await stage.clock.sleep(5000);
    assert.equal(Math.round(await handOver(stage, third, 4000)), 4000);
    assert.match(stage.changes.at(-1) ?? "", /^closes with its vote/);
    for (const pod of [first, third]) await stage.stop(pod);
    assert.ok((await handOver(stage, second, MINUTE_MS)) < 3500);
  }));

/** Three replicas, and later two with lower numbers. Two votes have just moved to those. */
async function startWithMovedVotes(stage: DiscoveryScene): Promise<[[Pod, ...Pod[]], Pod[]]> {
  const [first, ...others] = await startByInit(stage, 1003, 1004, 1005);
  const added = await stage.startAll(1001, 1002);
  await untilMembers(stage, first, "+1001 +1002 1003 1004 1005");
  await stage.ready(added);
  for (const pod of others) await handOver(stage, pod);
  const restarted = await restart(stage, others);
  await stage.ready(restarted);
  assert.equal(membersAt(first), "1001 1002 1003 +1004 +1005");
  return [[first, ...restarted], [...added]];
}

async function restart(stage: DiscoveryScene, pods: readonly Pod[]): Promise<Pod[]> {
  const again = async (pod: Pod) =>
    stage.start(pod.host, pod.host, { disk: await stage.stop(pod) });
  return await Promise.all(pods.map(again));
}

test("votes-12 votes return to the oldest replicas, except from a higher priority", () =>
  withDiscovery(async (stage) => {
    const [[first]] = await startWithMovedVotes(stage);
    await first.member.membership.setPriority(1002, 5);
    await stage.clock.sleep(MINUTE_MS);
    assert.match(membersAt(first), /^\+1001 1002 1003/);
    await first.member.membership.setPriority(1002, 1);
    await untilMembers(stage, first, "+1001 +1002 1003 1004 1005");
  }));

test("votes-13 the oldest replicas take the votes of newer ones that close a second later", () =>
  withDiscovery(async (stage) => {
    const [old, added] = await startWithMovedVotes(stage);
    const close = async (pod: Pod) => {
      await stage.clock.sleep(added.includes(pod) ? 1000 : 0);
      await handOver(stage, pod, MINUTE_MS);
      return { host: pod.host, disk: await stage.stop(pod) };
    };
    const kept = (await Promise.all([...old, ...added].map(close))).slice(0, 3);
    await stage.ready(
      await Promise.all(kept.map(({ host, disk }) => stage.start(host, host, { disk }))),
    );
  }));

test("members without a majority say which voters they miss, and go on once one is back", () =>
  withDiscovery(async (stage) => {
    const [old, added] = await startWithMovedVotes(stage);
    const [disk] = await Promise.all(added.map((pod) => stage.stop(pod)));
    const pods = await restart(stage, old);
    const advice = /misses members 1001 and 1002 for a majority: bring .* back with their volumes/;
    await stage.until(() => pods.every((pod) => advice.test(troubleOf(pod))));
    assert.ok(disk);
    await stage.ready([...pods, await stage.start(1001, 9, { disk })]);
  }));

test("votes-10 a closing voter waits until one that is down has returned, and says so once", () =>
  withDiscovery(async (stage) => {
    const [first, second, third] = await startByInit(stage, 1, 2, 3);
    await untilMembers(stage, first, "1 2 3");
    const disk = await stage.stop(second);
    await stage.clock.sleep(2000);
    const waited = handOver(stage, third, MINUTE_MS);
    await stage.clock.sleep(20_000);
    await stage.start(2, 9, { disk });
    assert.ok(Math.abs((await waited) - 23_000) <= 3000, `${await waited} ms`);
    assert.deepEqual(stage.changes.slice(3), [
      "waits for up to 60 s before it closes, as the other voters aren't a majority without it",
    ]);
  }));

test("votes-10 of two voters that close at once, one waits, also if the leader was the other", () =>
  withDiscovery(async (stage) => {
    const [first, second] = await startByInit(stage, 1, 2, 3);
    await untilMembers(stage, first, "1 2 3");
    const [early, late] = [handOver(stage, first), handOver(stage, second, MINUTE_MS)];
    assert.ok((await early) < 500);
    await first.member.membership.change({ do: "lead", id: 3 });
    await stage.stop(first);
    assert.equal(Math.round(await late), MINUTE_MS);
  }));

test("votes-10 a voter that is needed doesn't take a stall of the other one for a shutdown", () =>
  withDiscovery(async (stage) => {
    const [first, second, third] = await startByInit(stage, 1, 2, 3);
    await untilMembers(stage, first, "1 2 3");
    await stage.stop(second);
    await stage.clock.sleep(2000);
    const waited = handOver(stage, first, MINUTE_MS);
    await stage.clock.sleep(2000);
    // As with a paused process, its connections stay open.
    mock.method(
      first.member.replica,
      "reaches",
      (id: number) => id === third.member.replica.status().id,
    );
    stage.cutOff.add(third.host);
    await stage.clock.sleep(10_000);
    stage.cutOff.clear();
    assert.equal(Math.round(await waited), MINUTE_MS);
  }));

test("votes-10 no voter waits if all close, or if there are only two", () =>
  withDiscovery(async (stage) => {
    const [first, second, third] = await startByInit(stage, 1, 2, 3);
    await untilMembers(stage, first, "1 2 3");
    const all = [first, second, third].map((pod) => handOver(stage, pod, MINUTE_MS));
    assert.ok(Math.max(...(await Promise.all(all))) < 500);
    for (const pod of [first, second, third]) await stage.stop(pod);

    const [one, two, three] = await startByInit(stage, 1, 2, 3);
    await untilMembers(stage, one, "1 2 3");
    await stage.stop(three);
    await one.member.membership.change({ do: "remove", id: 3 });
    assert.ok((await handOver(stage, two, MINUTE_MS)) < 500);
  }));

test("votes-7 a learner is forgotten after ten minutes, unless members differ, and can return", () =>
  withDiscovery(async (stage) => {
    const [first, second] = await startByInit(stage, 1, 2);
    const disk = await stage.stop(second);
    await stage.clock.sleep(10 * MINUTE_MS - 2000);
    assert.equal(membersAt(first), "1 +2");
    const [problem] = raise("differs", "differs");
    const differing = mock.getter(first.member.machine, "problems", () => [problem]);
    await stage.clock.sleep(MINUTE_MS);
    assert.equal(membersAt(first), "1 +2");
    differing.mock.restore();
    await untilMembers(stage, first, "1");
    assert.match(stage.changes.at(-1) ?? "", /^forgets member 2/);
    await stage.ready([first, await stage.start(2, 9, { disk })]);
    assert.equal(membersAt(first), "1 +2");
  }));

test("votes-7 no learner is forgotten while DNS fails or has a silent address", () =>
  withDiscovery(async (stage) => {
    const [first, second] = await startByInit(stage, 1, 2);
    await stage.stop(second);
    stage.answers.set(1, [1, 9]);
    await stage.clock.sleep(10 * MINUTE_MS);
    for (const answer of [new Error("no answer"), [], [1]]) {
      assert.equal(membersAt(first), "1 +2");
      stage.answers.set(1, answer);
      await stage.clock.sleep(10_000);
    }
    assert.equal(membersAt(first), "1");
  }));

test("votes-7 no learner is forgotten during a transfer", () => {
  const cluster = (isLoading: boolean): ClusterView => ({
    ...{ members: { ...membersOf([1]), learners: [2, 3] }, leader: 1 },
    views: [view(1), view(2, { health: "unfit", isLoading }), view(3, { health: "lost" })],
    ...{ neighbors: [], isDiffering: false },
  });
  assert.equal(decide(cluster(true)), undefined);
  assert.equal(decide(cluster(false))?.kind, "forget");
});

test("votes-8 a swap that waits for a silent learner is withdrawn, and a replacement goes on", () => {
  const next = joinedId(1, 2 ** 32);
  const members = { ...membersOf([1, 2, 3]), learners: [2, 4, next], goal: [3, 4, next] };
  const views = [
    view(1, { health: "gone" }),
    view(2),
    view(3),
    view(4, { health: "silent" }),
    view(next),
  ];
  const decision = decide({ members, leader: 3, views, neighbors: [], isDiffering: false });
  assert.deepEqual(decision?.request, { voters: [next, 2, 3], learners: [4], nodes: [] });
});

test("votes-9 nothing changes until the last member with a list has moved to discovery", () =>
  withDiscovery(async (stage) => {
    const list = { 1: at(1), 2: at(2), 3: at(3) };
    const start = (number: number) => stage.start(number, number, { list });
    const [one, two, three] = [await start(1), await start(2), await start(3)];
    await stage.ready([one, two, three]);
    const move = async (pod: Pod): Promise<Pod> =>
      await stage.start(pod.host, pod.host, { disk: await stage.stop(pod) });
    const [first, second] = [await move(one), await move(two)];
    await stage.ready([first, second, three]);
    await first.member.membership.change({ do: "lead", id: 1 });
    await stage.start(4, 4);
    await stage.clock.sleep(MINUTE_MS);
    assert.deepEqual(stage.changes, []);
    await move(three);
    await untilMembers(stage, first, "1 2 3 +4");
  }));

/** Three voters, of which the first leads. Those with these numbers report a full disk. */
async function startWithFull(stage: DiscoveryScene, ...full: number[]) {
  const pods = await startByInit(stage, 1, 2, 3);
  await untilMembers(stage, pods[0], "1 2 3");
  for (const number of full) pods[number - 1]?.member.reports?.change({ lacksDisk: true });
  await stage.clock.sleep(2000);
  return pods;
}

for (const full of [1, 2]) {
  test(`votes-10 a closing voter waits until member ${full} has disk space again`, () =>
    withDiscovery(async (stage) => {
      const pods = await startWithFull(stage, full);
      const waited = handOver(stage, pods[2], MINUTE_MS);
      await stage.clock.sleep(20_000);
      pods[full - 1]?.member.reports?.change({ lacksDisk: false });
      assert.ok(Math.abs((await waited) - 21_000) <= 1000, `${await waited} ms`);
    }));
}

test("votes-10 full disks keep neither a full voter nor the whole cluster from closing", () =>
  withDiscovery(async (stage) => {
    const [first, second, third] = await startWithFull(stage, 2, 3);
    assert.ok((await handOver(stage, second)) < 500);
    const rest = [first, third].map((pod) => handOver(stage, pod));
    assert.ok(Math.max(...(await Promise.all(rest))) < 500);
  }));

test("votes-10 a healthy and a full voter that close together don't wait for each other", () =>
  withDiscovery(async (stage) => {
    const [, second, third] = await startWithFull(stage, 3);
    const [early, late] = [handOver(stage, second), handOver(stage, third)];
    assert.ok((await early) < 500);
    assert.equal(Math.round(await late), 5000);
  }));
