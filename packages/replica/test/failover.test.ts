/** Real replicas with the default timeouts, whose leader dies (thesis §6.2, §9.6). */

import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULTS, type NodeId } from "@holdfast/raft";
import { allLinks } from "@holdfast/virtual";
import { type Cluster, inCluster } from "./cluster.ts";

const { electionTimeoutMs, electionTimeoutMaxMs, heartbeatMs, retransmitMs } = DEFAULTS;
const config = { electionTimeoutMs, electionTimeoutMaxMs, heartbeatMs, retransmitMs };

function bytesOf(text: string): Uint8Array {
  return Uint8Array.from(text, (letter) => letter.charCodeAt(0));
}

/** Every follower has a command, a command of a client and a read in flight. Returns their end. */
async function callAll(cluster: Cluster, followers: readonly NodeId[]) {
  const calls: (() => Promise<unknown>)[] = [];
  for (const id of followers) {
    const replica = cluster.replica(id);
    await replica.propose(bytesOf(`first ${id}`));
    const opened = await replica.clients.propose({
      kind: "open",
      client: 2 ** 48 + id,
      nth: 1,
      ttlMs: 60_000,
    });
    assert.ok(opened.kind === "opened");
    const place = { session: opened.session, seq: 1, floor: 1 };
    calls.push(
      () => replica.propose(bytesOf(`own ${id}`)),
      () => replica.clients.propose({ kind: "apply", ...place, command: bytesOf(`client ${id}`) }),
      () => replica.read(() => 0),
    );
  }
  return { done: Promise.all(calls.map((call) => call())) };
}

/** The leader dies amid calls. Returns when the next one leads, and when all calls have ended. */
async function failOver(cluster: Cluster, afterMs: number, isHinted: boolean) {
  await cluster.startAll();
  const old = await cluster.leader();
  const followers = cluster.members.map(({ id }) => id).filter((id) => id !== old);
  const { term } = cluster.replica(old).status();
  const { done } = await callAll(cluster, followers);
  await cluster.clock.sleep(afterMs);
  cluster.crash(old, "all");
  if (isHinted) cluster.network.exited(old);
  const diedAt = cluster.clock.now();
  const next = await cluster.nextLeader(old);
  const electedMs = cluster.clock.now() - diedAt;
  await done;
  const doneMs = cluster.clock.now() - diedAt;
  const expected = followers.flatMap((id) => [`first ${id}`, `own ${id}`, `client ${id}`]);
  assert.deepEqual((await cluster.agreed()).toSorted(), expected.toSorted());
  return { electedMs, doneMs, elections: cluster.replica(next).status().term - term };
}

test("fault:crash calls in flight end soon after the leader has died, and are applied once", async () => {
  for (let seed = 0; seed < 24; seed++) {
    const size = seed % 2 === 0 ? 3 : 5;
    await inCluster({ seed, size, config, hasConnections: true }, async (cluster) => {
      const { electedMs, doneMs, elections } = await failOver(cluster, seed / 4, true);
      const about = `seed ${seed}: elected after ${electedMs} ms, done after ${doneMs}`;
      assert.equal(elections, 1, about);
      assert.ok(electedMs < heartbeatMs && doneMs < electedMs + 25, about);
    });
  }
});

test("fault:power-loss a leader that falls silent is replaced after the election timeout", () =>
  inCluster({ config, hasConnections: true }, async (cluster) => {
    const { electedMs } = await failOver(cluster, 0, false);
    assert.ok(electedMs > electionTimeoutMs - heartbeatMs, `after ${electedMs} ms`);
  }));

/** What `--election-timeout-ms 400` sets. */
const QUICK = { ...config, electionTimeoutMs: 400, electionTimeoutMaxMs: 800, heartbeatMs: 40 };

test("fault:power-loss a timeout of 400 ms replaces a silent leader in about half a second", async () => {
  const times: number[] = [];
  for (let seed = 0; seed < 21; seed++) {
    await inCluster({ seed, config: QUICK, hasConnections: true }, async (cluster) => {
      times.push((await failOver(cluster, 2 * seed, false)).electedMs);
    });
  }
  const medianMs = times.sort((a, b) => a - b)[10] ?? 0;
  assert.ok(medianMs > 400 && medianMs < 600, `after ${times.join(", ")} ms`);
});

test("a timeout of 400 ms also replaces a leader that is silent for only 850 ms", async () => {
  for (const timing of [config, QUICK]) {
    await inCluster({ config: timing, hasConnections: true }, async (cluster) => {
      await cluster.startAll();
      const { network, clock, members } = cluster;
      const leader = await cluster.leader();
      await clock.sleep(500);
      const { term } = cluster.replica(leader).status();
      const links = allLinks(members.map(({ id }) => id));
      network.cut(links.filter(({ from }) => from === leader));
      await clock.sleep(850);
      const isReplaced = members.some(({ id }) => cluster.replica(id).status().term > term);
      assert.equal(isReplaced, timing === QUICK);
    });
  }
});

test("fault:false-hint a proxy between all nodes that is away for 200 ms causes no election", async () => {
  for (let seed = 0; seed < 20; seed++) {
    const size = seed % 2 === 0 ? 3 : 5;
    await inCluster({ seed, size, config, hasConnections: true }, async (cluster) => {
      await cluster.startAll();
      const { network, clock, members } = cluster;
      const leader = await cluster.leader();
      await clock.sleep(500 + 7 * seed);
      const { term } = cluster.replica(leader).status();
      const links = allLinks(members.map(({ id }) => id));
      // The leader happens to connect last.
      const ofLeader = network.cut(links.filter(({ from }) => from === leader));
      const all = network.cut(links);
      network.breakConnections(links);
      await clock.sleep(1);
      network.hintDown(links);
      await clock.sleep(200);
      all.lift();
      await clock.sleep(150);
      ofLeader.lift();
      await clock.sleep(3000);
      for (const { replica } of members) assert.equal(replica?.status().term, term, `seed ${seed}`);
    });
  }
});

test("fault:false-hint a follower that is told again and again that the leader is down changes nothing", () =>
  inCluster({ config, hasConnections: true }, async (cluster) => {
    await cluster.startAll();
    const [to, from] = [await cluster.leader(), await cluster.follower()];
    const { term } = cluster.replica(to).status();
    for (let round = 0; round < 20; round++) {
      cluster.network.hintDown([{ from, to }]);
      await cluster.clock.sleep(60);
      await cluster.replica(from).propose(bytesOf(`${round}`));
    }
    const asked = cluster.member(from).events.filter(({ kind }) => kind === "became-pre-candidate");
    assert.ok(asked.length >= 20, `${asked.length} pre-votes`);
    assert.equal((await cluster.agreed()).length, 20);
    for (const { replica } of cluster.members) assert.equal(replica?.status().term, term);
  }));
