/** Linearizable reads on any node: `reads-5`, `reads-6`, B23, E18, F2, F8 and F9 (thesis §6.4). */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { NodeId } from "@holdfast/raft";
import type { Packet, ReadRequest, ReadResponse } from "@holdfast/replica";
import { type Cluster, inCluster } from "./cluster.ts";
import { proposeMany, snapshotAll } from "./compacted.ts";
import { inject, tap } from "./interference.ts";
import { bytes } from "./journal.ts";

const PATIENT = { timeoutMs: 5000 };

/** Reads the newest command on a node. */
function newest(cluster: Cluster, id: NodeId, timeoutMs = 5000): Promise<string | undefined> {
  const { machine } = cluster.member(id);
  return cluster.replica(id).read(() => machine.lines.at(-1), { timeoutMs });
}

test("thesis §6.4 a read on any node sees every command that was acknowledged before, and adds nothing to the log", async () => {
  await inCluster({ size: 5 }, async (cluster) => {
    await cluster.startAll();
    const leader = await cluster.leader();
    for (let turn = 0; turn < 20; turn++) {
      const { index } = await cluster.replica(1 + (turn % 5)).propose(bytes(`${turn}`), PATIENT);
      const seen = await Promise.all(cluster.members.map(({ id }) => newest(cluster, id)));
      assert.deepEqual(seen, Array(5).fill(`${turn}`));
      assert.equal(cluster.replica(leader).status().lastIndex, index);
    }
  });
});

test("reads-5 all reads that arrive while a request is in flight share the next one", async () => {
  await inCluster({}, async (cluster) => {
    await cluster.startAll();
    await cluster.leader();
    const follower = await cluster.follower();
    const requests: number[] = [];
    tap(cluster, (packet) => {
      if (packet.kind === "read-request") requests.push(packet.id);
      return true;
    });
    const reads = Array.from({ length: 100 }, () => newest(cluster, follower));
    await cluster.until("the first request has left", () => requests.length === 1);
    for (let more = 0; more < 100; more++) reads.push(newest(cluster, follower));
    assert.equal(cluster.replica(follower).status().waitingReads, 200);
    await Promise.all(reads);
    assert.equal(new Set(requests).size, 2);
    assert.equal(cluster.replica(follower).status().waitingReads, 0);
  });
});

test("F2 reads-5 an answer to an earlier request, even from before a restart, doesn't confirm a read", async () => {
  await inCluster({}, async (cluster) => {
    await cluster.startAll();
    const leader = await cluster.leader();
    const reader = await cluster.follower();
    const old: ReadResponse[] = [];
    const asked: ReadRequest[] = [];
    let isHeld = false;
    tap(cluster, (packet) => {
      if (packet.kind === "read-response") old.push(packet);
      if (packet.kind === "read-request") asked.push(packet);
      return !isHeld || packet.kind !== "read-response";
    });
    for (let count = 0; count < 5; count++) await newest(cluster, reader);
    cluster.crash(reader);
    await cluster.start(reader);
    await cluster.until("it follows", () => cluster.replica(reader).status().leader === leader);
    await newest(cluster, reader);

    // Commands that the reader doesn't receive are acknowledged, and then it reads.
    isHeld = true;
    cluster.network.isolate(reader);
    await cluster.replica(leader).propose(bytes("new"), PATIENT);
    const read = newest(cluster, reader, 400).catch((error: { reason: string }) => error.reason);
    await cluster.clock.sleep(5);
    for (const response of old) inject(cluster, response);
    assert.equal(await read, "no-leader");
    const ids = asked.map(({ id }) => id);
    assert.equal(new Set(ids).size, ids.length, "a number was used twice");
  });
});

test("F9 a follower that lags waits until it has applied what the leader names", async () => {
  await inCluster({}, async (cluster) => {
    await cluster.startAll();
    const leader = await cluster.leader();
    const reader = await cluster.follower();
    let isHeld = true;
    const isAppend = (packet: Packet): boolean =>
      packet.kind === "append-request" && packet.to === reader;
    tap(cluster, (packet) => !isHeld || !isAppend(packet));
    await cluster.replica(leader).propose(bytes("new"), PATIENT);
    let seen: string | undefined = "nothing";
    const read = newest(cluster, reader).then((line) => {
      seen = line;
    });
    await cluster.clock.sleep(100);
    assert.equal(seen, "nothing");
    isHeld = false;
    await read;
    assert.equal(seen, "new");
  });
});

test("F8 reads-6 reads on all nodes end when the leader dies at any moment, and see the newest command", async () => {
  for (let moment = 0; moment < 12; moment++) {
    await inCluster({ seed: moment }, async (cluster) => {
      await cluster.startAll();
      const leader = await cluster.leader();
      await cluster.replica(leader).propose(bytes("a"), PATIENT);
      let packets = 0;
      const stop = cluster.otherThan(leader);
      tap(cluster, ({ kind }) => {
        // The leader is cut off at a different packet each time.
        if (kind !== "read-request" && kind !== "append-request") return true;
        if (packets++ === moment) cluster.network.isolate(leader);
        return true;
      });
      const others = cluster.members.filter(({ id }) => id !== leader);
      const reads = others.map(({ id }) => newest(cluster, id, 5000));
      const next = await cluster.nextLeader(leader);
      assert.deepEqual(await Promise.all(reads), ["a", "a"], `seed ${moment}, reader ${stop}`);
      await cluster.replica(next).propose(bytes("b"), PATIENT);
      assert.equal(await newest(cluster, stop), "b");
      // The old leader doesn't know "b", and must not answer from its own state.
      const stale = newest(cluster, leader, 100);
      await assert.rejects(stale, { code: "RAFT_NOT_COMMITTED", reason: "no-leader" });
      cluster.network.heal();
      assert.equal(await newest(cluster, leader), "b");
    });
  }
});

test("B23 E18 right after a restart, a read sees every command that was acknowledged before", async () => {
  for (const [size, hasSnapshot] of [
    [1, false],
    [1, true],
    [3, false],
    [3, true],
  ] as const) {
    await inCluster({ size }, async (cluster) => {
      await cluster.startAll();
      await proposeMany(cluster, 10, "old");
      if (hasSnapshot) await snapshotAll(cluster);
      await proposeMany(cluster, 10, "new");
      for (const { id } of cluster.members) cluster.crash(id);
      await cluster.startAll();
      for (const { machine } of cluster.members) machine.before = () => cluster.clock.sleep(5);

      const seen = await Promise.all(cluster.members.map(({ id }) => newest(cluster, id)));

      assert.deepEqual(seen, Array(size).fill("new 10"));
    });
  }
});

test("reads-6 a follower reads although each answer takes longer than an election timeout", async () => {
  const config = { electionTimeoutMs: 1000, electionTimeoutMaxMs: 2000, heartbeatMs: 100 };
  await inCluster({ config: { ...config, retransmitMs: 500 } }, async (cluster) => {
    await cluster.startAll();
    await cluster.leader();
    const follower = await cluster.follower();
    cluster.network.weather = { delayMs: 300, jitterMs: 0, lost: 0, repeated: 0 };
    await cluster.clock.sleep(2000);
    const began = cluster.clock.now();
    await newest(cluster, follower, 30_000);
    assert.ok(cluster.clock.now() - began < 4000);
  });
});

test("a read never looks at the state while a command is being applied", async () => {
  await inCluster({ size: 1 }, async (cluster) => {
    const replica = await cluster.start(1);
    const { machine } = cluster.member(1);
    let isApplying = false;
    machine.before = async () => {
      isApplying = true;
      await cluster.clock.sleep(10);
      isApplying = false;
    };
    const work: Promise<unknown>[] = [];
    for (let count = 0; count < 20; count++) {
      work.push(replica.propose(bytes("x"), PATIENT));
      work.push(replica.read(() => assert.equal(isApplying, false), PATIENT));
      await cluster.clock.sleep(3);
    }
    await Promise.all(work);
  });
});

test("a read rejects with what `look` throws, and when it is aborted, too late or one too many, or the replica closes", async () => {
  await inCluster({ replica: { proposalsMax: 2 } }, async (cluster) => {
    const replica = await cluster.start(1);
    const aborting = new AbortController();
    const [one, two] = [
      replica.read(() => 1, { signal: aborting.signal, timeoutMs: 1000 }),
      replica.read(() => 2, { timeoutMs: 50 }),
    ];
    await assert.rejects(
      replica.read(() => 3),
      { reason: "overloaded", retryAfterMs: 50 },
    );
    const ends = Promise.all([
      assert.rejects(one, { code: "RAFT_NOT_COMMITTED", reason: "aborted" }),
      assert.rejects(two, { reason: "no-leader" }),
    ]);
    aborting.abort();
    await ends;
    await assert.rejects(
      replica.read(() => 4, { signal: aborting.signal }),
      { reason: "aborted" },
    );
    await assert.rejects(
      replica.read(() => 5, { timeoutMs: -1 }),
      { code: "RAFT_CONFIG" },
    );
    for (const id of [2, 3]) await cluster.start(id);
    await cluster.leader();
    const failure = new Error("look failed");
    await assert.rejects(
      replica.read(() => {
        throw failure;
      }),
      failure,
    );
    for (const id of [2, 3]) cluster.crash(id);
    const last = replica.read(() => 6);
    const closed = assert.rejects(last, { reason: "closed" });
    await cluster.stop(1);
    await closed;
    const late = replica.read(() => 7);
    await assert.rejects(late, { reason: "closed" });
  });
});
