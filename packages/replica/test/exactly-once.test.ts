/** Commands that a node forwards are applied once, and it finds out what became of them. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { NotCommittedError, OutcomeUnknownError } from "@holdfast/replica";
import { type Cluster, type ClusterOptions, inCluster } from "./cluster.ts";
import { proposeMany } from "./compacted.ts";
import { tap } from "./interference.ts";
import { bytes } from "./journal.ts";

const HOUR_MS = 3_600_000;
/** So that an hour has few heartbeats. */
const SLOW: ClusterOptions = {
  config: { electionTimeoutMs: 3000, electionTimeoutMaxMs: 5000, heartbeatMs: 1000 },
};

/** Proposes on `id` and returns the error. */
async function unknownOutcome(cluster: Cluster, id: number, line: string) {
  const outcome = cluster.replica(id).propose(bytes(line), { timeoutMs: 200 });
  const error = await outcome.catch((failure: unknown) => failure);
  assert(error instanceof OutcomeUnknownError);
  assert.equal(error.reason, "timeout");
  assert.match(error.message, /the command may or may not take effect$/);
  return error;
}

test("sessions-9 outcome: a command that was late is found, and one that was lost is never applied", async () => {
  for (const isLost of [false, true]) {
    await inCluster({}, async (cluster) => {
      await cluster.startAll();
      const leader = await cluster.leader();
      const follower = await cluster.follower();
      await cluster.replica(follower).propose(bytes("before"));
      let request: Uint8Array | undefined;
      tap(cluster, (packet, raw) => {
        if (packet.kind !== "forward-request") return isLost || packet.kind !== "append-response";
        request ??= raw.slice();
        return !isLost;
      });
      const error = await unknownOutcome(cluster, follower, "x");

      const outcome = cluster.replica(follower).outcome(error);
      cluster.network.filter = undefined;
      if (isLost) await assert.rejects(outcome, NotCommittedError);
      else assert.equal((await outcome).result, 2);

      assert(request !== undefined);
      cluster.network.deliver(follower, leader, "append", request);
      await cluster.replica(follower).propose(bytes("after"));
      assert.deepEqual(
        await cluster.agreed(),
        isLost ? ["before", "after"] : ["before", "x", "after"],
      );
      assert.equal(cluster.replica(follower).status().waitingProposals, 0);
    });
  }
});

test("outcome: a command that a leader has appended itself is decided by the log", async () => {
  await inCluster({}, async (cluster) => {
    await cluster.startAll();
    const old = await cluster.leader();
    cluster.network.isolate(old);
    const error = await unknownOutcome(cluster, old, "only here");
    assert.ok(error.index > 0);
    const outcome = cluster.replica(old).outcome(error);
    await cluster.replica(await cluster.nextLeader(old)).propose(bytes("x"));
    cluster.network.heal();
    await assert.rejects(outcome, { code: "RAFT_NOT_COMMITTED", reason: "superseded" });
    assert.deepEqual(await cluster.agreed(), ["x"]);
  });
});

test("outcome: it stays unknown if the replica stops, or is another one", async () => {
  await inCluster({}, async (cluster) => {
    await cluster.startAll();
    const leader = await cluster.leader();
    const follower = await cluster.follower();
    tap(cluster, (packet) => packet.kind !== "append-response");
    const error = await unknownOutcome(cluster, leader, "x");
    await assert.rejects(cluster.replica(follower).outcome(error), error);
    const outcome = cluster.replica(leader).outcome(error);
    const closed = assert.rejects(outcome, { code: "RAFT_OUTCOME_UNKNOWN", reason: "closed" });
    await cluster.stop(leader);
    await closed;
  });
});

/**
 * A follower whose command is applied, but which gets a snapshot instead of the entry. Returns the
 * outcome. `meanwhile` runs while it is cut off.
 */
async function missesItsEntry(
  cluster: Cluster,
  meanwhile: () => Promise<void> = async () => {},
): Promise<number | string> {
  await cluster.startAll();
  const leader = await cluster.leader();
  const follower = await cluster.follower();
  await cluster.replica(follower).propose(bytes("before"));
  tap(cluster, (packet) => packet.to !== follower);
  const outcome = cluster
    .replica(follower)
    .propose(bytes("x"), { timeoutMs: 10 * HOUR_MS })
    .then(
      ({ result }) => result,
      (error: OutcomeUnknownError) => error.reason,
    );
  await cluster.until("it is applied", () => {
    return cluster.member(leader).machine.lines.includes("x");
  });
  await meanwhile();
  await proposeMany(cluster, 5);
  await cluster.replica(await cluster.leader()).snapshot();
  cluster.network.filter = undefined;
  const ended = await outcome;
  assert.equal(cluster.member(follower).machine.restores, 1);
  assert.equal((await cluster.agreed()).filter((line) => line === "x").length, 1);
  return ended;
}

test("E14 sessions-5 a node that gets a snapshot instead of its command still gets the result", async () => {
  await inCluster({ config: { trailingEntries: 0 } }, async (cluster) => {
    assert.equal(await missesItsEntry(cluster), 2);
  });
});

test("sessions-8 a node that gets a snapshot instead of its new session asks again at once", async () => {
  await inCluster({ config: { trailingEntries: 0 } }, async (cluster) => {
    await cluster.startAll();
    const [leader, follower] = [await cluster.leader(), await cluster.follower()];
    tap(cluster, (packet) => packet.kind !== "forward-request");
    const outcome = cluster.replica(follower).propose(bytes("x"), { timeoutMs: HOUR_MS });
    // The pause between its requests grows to seconds, and then one of them gets through.
    await cluster.clock.sleep(30_000);
    let isCutOff = false;
    tap(cluster, (packet) => {
      isCutOff ||= packet.kind === "forward-request";
      return !isCutOff || packet.to !== follower;
    });
    await cluster.until("it has asked", () => isCutOff);
    await proposeMany(cluster, 5);
    await cluster.replica(leader).snapshot();
    cluster.network.filter = undefined;
    const healedAt = cluster.clock.now();

    await outcome;
    assert.equal(cluster.member(follower).machine.restores, 1);
    assert.ok(cluster.clock.now() - healedAt < 500, `${cluster.clock.now() - healedAt} ms`);
  });
});

test("sessions-11 after its session has ended, a node reports that earlier tries may have been applied", async () => {
  const config = { ...SLOW.config, trailingEntries: 0 };
  await inCluster({ config }, async (cluster) => {
    const ended = await missesItsEntry(cluster, () => cluster.clock.sleep(1.1 * HOUR_MS));
    assert.equal(ended, "forgotten");
  });
});

test("sessions-11 a command that certainly wasn't applied is sent again in a new session", async () => {
  await inCluster(SLOW, async (cluster) => {
    await cluster.startAll();
    await cluster.leader();
    const follower = await cluster.follower();
    await cluster.replica(follower).propose(bytes("before"));
    // The follower hears everything, but no node hears it.
    tap(cluster, (packet) => packet.kind !== "forward-request");
    const timeoutMs = 10 * HOUR_MS;
    const outcome = cluster.replica(follower).propose(bytes("x"), { timeoutMs });
    await cluster.clock.sleep(1.1 * HOUR_MS);
    cluster.network.filter = undefined;
    assert.equal((await outcome).result, 2);
    assert.deepEqual(await cluster.agreed(), ["before", "x"]);
  });
});

test("I10 sessions-7 an idle cluster writes one entry when a session ends, and none before or after", async () => {
  await inCluster(SLOW, async (cluster) => {
    await cluster.startAll();
    const leader = cluster.replica(await cluster.leader());
    await cluster.replica(await cluster.follower()).propose(bytes("x"));
    const before = leader.status().lastIndex;
    await cluster.clock.sleep(0.9 * HOUR_MS);
    assert.equal(leader.status().lastIndex, before);
    await cluster.clock.sleep(HOUR_MS);
    assert.equal(leader.status().lastIndex, before + 1);
    await cluster.agreed();
    for (const { replica } of cluster.members) assert.equal(replica?.status().applied, before + 1);
  });
});

test("sessions-10 a node that starts from an old copy doesn't continue a later session", async () => {
  await inCluster({}, async (cluster) => {
    await cluster.startAll();
    const id = await cluster.follower();
    const copy = (await cluster.stop(id)).copy();
    await (await cluster.start(id)).propose(bytes("old"));
    await cluster.closeAll();
    cluster.member(id).disk = copy;
    for (const other of cluster.members) if (other.id !== id) await cluster.start(other.id);
    await cluster.leader();

    const { result } = await (await cluster.start(id)).propose(bytes("new"));

    assert.deepEqual([result, await cluster.agreed()], [2, ["old", "new"]]);
  });
});
