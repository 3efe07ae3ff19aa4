/** When a leader hands over because it is ill, and to whom. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { raise } from "../src/health/health.ts";
import { IDS, type Ranked, withPriorities } from "./ranked-scene.ts";

/** Makes the member measure this delay of its event loop, whenever it takes a sample. */
function slowDown(cluster: Ranked, id: number, delayMs: () => number): void {
  const { loop } = cluster.at(id).member.port.health;
  const note = loop.note.bind(loop);
  loop.note = (_, dueAt, now) => note(delayMs(), dueAt, now);
}

test("a slow leader hands over, not to priority 0, and returns once it has stayed fast", () =>
  withPriorities([5, 0, 1], async (cluster, { clock }) => {
    await cluster.untilLeads(1);
    await clock.sleep(15_000);
    let delayMs = 100;
    slowDown(cluster, 1, () => delayMs);

    assert((await cluster.untilLeads(3, 12_000)) > 4000);
    const { term } = cluster;
    await clock.sleep(120_000);
    assert.equal(cluster.term, term);
    const [condition] = cluster.at(1).member.port.health.conditions();
    assert.equal(condition?.code, "process-slow");
    assert.match(
      String(cluster.at(3).member.port.preferred?.delay),
      /member 1, .* slow event loop/,
    );

    delayMs = 0;
    assert((await cluster.untilLeads(1, 30_000)) > 10_000);
  }));

test("a slow leader stays if the others are slow too, or have priority 0", async () => {
  for (const priorities of [
    [1, 1, 1],
    [1, 1, 0],
  ]) {
    await withPriorities(priorities, async (cluster, { clock }) => {
      await clock.sleep(15_000);
      const { term } = cluster;
      for (const id of IDS) slowDown(cluster, id, () => (priorities[id - 1] === 0 ? 0 : 100));
      await clock.sleep(120_000);
      assert.equal(cluster.term, term);
    });
  }
});

/** Gives these members syncs of 200 ms, and writes through member 2 for this long. */
async function writeOnSlowDisks(cluster: Ranked, ids: number[], forMs: number): Promise<void> {
  const { disks, clock } = cluster.stage;
  for (const id of ids) disks.get(id)?.faults.slow(200);
  for (const end = clock.now() + forMs; clock.now() < end; await clock.sleep(50))
    void cluster.at(2).member.cluster.kv.put("key", "value");
  await clock.sleep(1000);
}

test("a leader whose disk is slow hands over, unless the other disks are slow too", async () => {
  for (const [slow, leader] of [
    [[1], 3],
    [IDS, 1],
  ] as const) {
    await withPriorities([5, 0, 1], async (cluster, { clock }) => {
      await clock.sleep(15_000);
      const { term } = cluster;

      await writeOnSlowDisks(cluster, [...slow], 25_000);

      assert.deepEqual([cluster.leader, cluster.term], [leader, term + Number(leader !== 1)]);
    });
  }
});

test("a leader whose disk is nearly full hands over before its log stops", () =>
  withPriorities([5, 0, 1], async (cluster, { clock }) => {
    await clock.sleep(15_000);
    assert.equal(cluster.leader, 1);

    cluster.at(1).member.port.health.ofHost = () => raise("disk-low", "low");

    await cluster.untilLeads(3, 5000);
  }));

test("a leader that loses its directory resigns even to a slower voter", () =>
  withPriorities([1, 1, 1], async (cluster, { clock }) => {
    const { leader = 0 } = cluster;
    for (const id of IDS) if (id !== leader) slowDown(cluster, id, () => 30);
    await clock.sleep(10_000);

    cluster.at(leader).member.port.health.ofHost = () => raise("directory-lost", "lost");
    await clock.sleep(3000);

    assert.notEqual(cluster.leader ?? leader, leader);
  }));

test("if leading makes each member slow, hand-overs become rare", () =>
  withPriorities([1, 1, 1], async (cluster, { clock }) => {
    for (const id of IDS) slowDown(cluster, id, () => (cluster.leader === id ? 100 : 0));
    await clock.sleep(600_000);
    const { term } = cluster;
    await clock.sleep(1_200_000);
    assert(term > 2 && cluster.term <= term + 4, `terms ${term} and ${cluster.term}`);
  }));

test("a leader that closes passes over a voter that has reported a full disk", async () => {
  for (const nth of [0, 1]) {
    await withPriorities([1, 1, 1], async (cluster, stage) => {
      const { leader = 0 } = cluster;
      const followers = IDS.filter((id) => id !== leader);
      const [ill = 0, well] = nth === 0 ? followers : followers.toReversed();
      cluster.at(ill).member.port.health.ofHost = () => raise("disk-low", "low");
      await stage.clock.sleep(3000);

      await stage.close(leader);

      await stage.clock.sleep(300);
      cluster.running.delete(leader);
      assert.equal(cluster.leader, well);
    });
  }
});

/** Makes the two followers report that they can't reach each other. Returns the leader. */
async function separateFollowers(cluster: Ranked): Promise<number> {
  const { leader = 0 } = cluster;
  for (const id of IDS)
    if (id !== leader) cluster.at(id).member.replica.reaches = (other) => other === leader;
  await cluster.stage.clock.sleep(15_000);
  return leader;
}

test("a slow leader stays for as long as its followers can't reach each other", () =>
  withPriorities([1, 1, 1], async (cluster, { clock }) => {
    const leader = await separateFollowers(cluster);
    slowDown(cluster, leader, () => 100);
    await clock.sleep(30_000);
    assert.equal(cluster.leader, leader);

    for (const id of IDS) cluster.at(id).member.replica.reaches = () => true;
    await clock.sleep(3000);

    assert.notEqual(cluster.leader ?? leader, leader);
  }));

for (const cause of ["directory-lost", "disk-low", "close", "transfer"] as const) {
  test(`followers that can't reach each other don't prevent a hand-over for: ${cause}`, () =>
    withPriorities([1, 1, 1], async (cluster, stage) => {
      const leader = await separateFollowers(cluster);
      const { port, replica } = cluster.at(leader).member;
      const { term } = cluster;

      if (cause === "close") await stage.close(leader);
      else if (cause === "transfer") replica.request({ kind: "transfer", to: (leader % 3) + 1 });
      else port.health.ofHost = () => raise(cause, "is ill");
      await stage.clock.sleep(cause === "close" ? 100 : 5000);

      assert.equal(cluster.term, term + 1);
    }));
}

test("transfer-1 a leader whose disk hangs chooses its successor like any other", async () => {
  for (const priorities of [
    [5, 0, 1],
    [5, 1, 0],
  ]) {
    await withPriorities(priorities, async (cluster, { clock, disks }) => {
      await clock.sleep(15_000);
      const { term } = cluster;

      const hang = disks.get(1)?.faults.hang();
      await cluster.at(2).member.cluster.kv.put("key", "value");
      await clock.sleep(3000);
      hang?.lift();

      assert.deepEqual([cluster.leader, cluster.term], [priorities.indexOf(1) + 1, term + 1]);
    });
  }
});

test("voters that pause take over from a busy leader, but not from one that pauses too", () =>
  withPriorities([1, 1, 1], async (cluster, { clock }) => {
    const { leader = 0, term } = cluster;
    let usualMs = 0;
    for (const id of IDS) {
      let pausedAt = 0;
      slowDown(cluster, id, () => {
        if (clock.now() < pausedAt + 2000) return id === leader ? usualMs : 0;
        pausedAt = clock.now();
        return 700;
      });
    }
    await clock.sleep(40_000);
    assert.equal(cluster.term, term);

    usualMs = 90;
    await clock.sleep(40_000);

    assert.equal(cluster.term, term + 1);
  }));
