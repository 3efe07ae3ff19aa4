/**
 * What must be on disk before a node sends a packet: A1 to A9, B9 and H8 of the bug catalogue, with
 * power losses and failing disks (thesis §3.8).
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { VoteRequest } from "@holdfast/raft";
import { isMessage, openWal, type Packet, type Recovered } from "@holdfast/replica";
import { foundedBy, IDENTITY } from "@holdfast/testkit";
import type { SimDisk } from "@holdfast/virtual";
import { type Cluster, inCluster } from "./cluster.ts";
import { faultyDisk, inject, mute, tap } from "./interference.ts";
import { bytes } from "./journal.ts";

/** The log after a power loss that keeps only what was synced. */
async function afterPowerLoss(disk: SimDisk, nodeId: number): Promise<Recovered> {
  const storeId = foundedBy([nodeId]).founders[0]?.storeId ?? 0;
  const identity = { ...IDENTITY, nodeId, storeId };
  const options = { identity, segmentBytes: 4096, preallocate: false };
  return (await openWal(disk.crash({ keep: "none" }), options)).recovered;
}

/** Names what `packet` promises and the disk lacks. Empty if the disk has it all. */
function brokenPromise(packet: Packet, { hardState, start, entries }: Recovered): string {
  if (!isMessage(packet)) return "";
  const { kind } = packet;
  if (hardState.term < packet.term) return `term ${packet.term}, on disk is ${hardState.term}`;
  const { term, vote } = hardState;
  if (kind === "vote-request" && !packet.preVote && term === packet.term && vote !== packet.from) {
    return "its own vote";
  }
  if (kind === "vote-response" && !packet.preVote && packet.granted) {
    if (term === packet.term && vote !== packet.to) return `the vote for ${packet.to}`;
  }
  const last = start.index + entries.length;
  return kind === "append-response" && packet.accepted && packet.index > last
    ? `entries up to ${packet.index}, on disk are ${last}`
    : "";
}

/** Two elections, with commands in each term. */
async function scene(cluster: Cluster): Promise<void> {
  await cluster.startAll();
  for (const line of ["a", "b", "c", "d"]) {
    const leader = await cluster.leader();
    await cluster.replica(leader).propose(bytes(line), { timeoutMs: 2000 });
    if (line !== "b") continue;
    cluster.network.isolate(leader);
    await assert.rejects(cluster.replica(leader).propose(bytes("stranded"), { timeoutMs: 2000 }));
  }
}

test("A1 A2 A4 A9 B9 when the power fails just after a packet is sent, the disk has what the packet promises", async (t) => {
  const kinds = new Map<string, number>();
  await inCluster({ seed: 3 }, async (cluster) => {
    const sent: { packet: Packet; disk: SimDisk }[] = [];
    tap(cluster, (packet) => {
      // The power fails for a copy, so one run serves for all packets.
      sent.push({ packet, disk: cluster.member(packet.from).disk.copy() });
      return true;
    });
    await scene(cluster);

    for (const [at, { packet, disk }] of [...sent].entries()) {
      kinds.set(packet.kind, (kinds.get(packet.kind) ?? 0) + 1);
      const broken = brokenPromise(packet, await afterPowerLoss(disk, packet.from));
      assert.equal(broken, "", `packet ${at + 1}, a ${packet.kind} of member ${packet.from}`);
    }
  });
  t.diagnostic([...kinds].map(([kind, count]) => `${count} ${kind}`).join(", "));
  for (const kind of ["vote-request", "vote-response", "append-request", "append-response"]) {
    assert.ok((kinds.get(kind) ?? 0) > 0, `no ${kind} was checked: ${[...kinds.keys()]}`);
  }
});

function voteRequest(from: number, term: number): VoteRequest {
  const end = { lastIndex: 99, lastTerm: term - 1, forced: false };
  return { kind: "vote-request", from, to: 1, term, preVote: false, electionTerm: term, ...end };
}

for (const operation of ["sync", "write"] as const) {
  test(`A2 a vote whose ${operation} fails is never sent, and after a restart one candidate gets it`, async () => {
    await inCluster({}, async (cluster) => {
      const fault = faultyDisk(cluster, 1);
      const granted: number[] = [];
      tap(cluster, (packet) => {
        if (packet.kind === "vote-response" && packet.granted) granted.push(packet.to);
        return true;
      });
      for (const id of [2, 3]) mute(cluster, id);
      await cluster.start(1);

      fault.operation = operation;
      inject(cluster, voteRequest(2, 5));
      const failure = await cluster.failureOf(1);
      await cluster.clock.sleep(50);
      assert.deepEqual(granted, [], "not granted");
      assert.equal(cluster.replica(1).status().state, "failed");
      assert.equal(failure.code, "DISK_FAILED");

      fault.operation = undefined;
      await cluster.replica(1).close();
      await cluster.start(1);
      for (const from of [3, 2, 3, 2]) inject(cluster, voteRequest(from, 5));
      await cluster.clock.sleep(50);
      assert.equal(new Set(granted).size, 1, `granted to ${granted}`);
    });
  });
}

test("A3 A4 after a power loss, a node grants its vote only to the candidate that already has it", async () => {
  await inCluster({}, async (cluster) => {
    const answers: string[] = [];
    tap(cluster, (packet) => {
      if (packet.kind !== "vote-response") return true;
      answers.push(`${packet.to} ${packet.granted}`);
      return true;
    });
    for (const id of [2, 3]) mute(cluster, id);
    await cluster.start(1);

    inject(cluster, voteRequest(2, 5));
    await cluster.until("it is answered", () => answers.length === 1);

    cluster.crash(1);
    await cluster.start(1);
    for (const from of [3, 2]) inject(cluster, voteRequest(from, 5));
    await cluster.clock.sleep(50);

    assert.deepEqual(answers, ["2 true", "3 false", "2 true"]);
  });
});

/** Syncs are slower than the network, so a packet that leaves too early arrives before the sync. */
const SLOW = (): number => 10;

for (const size of [1, 3, 5]) {
  test(`H8 B9 a cluster of ${size} that loses power again and again keeps every answered command`, async () => {
    await inCluster({ size, seed: size, syncMs: SLOW }, async (cluster) => {
      await cluster.startAll();
      const answered: string[] = [];
      for (let round = 0; round < 8; round++) {
        for (let i = 0; i <= round % 3; i++) {
          const line = `${round}.${i}`;
          await cluster.replica(await cluster.leader()).propose(bytes(line), { timeoutMs: 20_000 });
          answered.push(line);
        }
        for (const { id } of cluster.members) cluster.crash(id);
        await cluster.startAll();
      }

      await cluster.replica(await cluster.leader()).propose(bytes("last"), { timeoutMs: 20_000 });
      assert.deepEqual(await cluster.agreed(), [...answered, "last"]);
    });
  });
}

test("H8 answered commands survive if the leader is cut off and the only other node that has them loses power", async () => {
  await inCluster({ size: 3, seed: 8, syncMs: SLOW }, async (cluster) => {
    await cluster.startAll();
    const leader = await cluster.leader();
    const follower = await cluster.follower();
    const third = cluster.otherThan(leader, follower);
    cluster.network.isolate(third);
    for (let i = 0; i < 5; i++) await cluster.replica(leader).propose(bytes(`${i}`));

    // The follower that acknowledged loses power, and the leader that relied on it is cut off.
    cluster.crash(follower);
    cluster.network.heal();
    cluster.network.isolate(leader);
    await cluster.start(follower);

    const next = await cluster.nextLeader(leader);
    assert.equal(next, follower, "the third member lacks the answered commands");

    await cluster.replica(next).propose(bytes("after"), { timeoutMs: 20_000 });
    cluster.network.heal();
    assert.deepEqual(await cluster.agreed(), ["0", "1", "2", "3", "4", "after"]);
  });
});
