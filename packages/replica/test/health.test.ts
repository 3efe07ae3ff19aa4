/** `status().trouble`: operators rely on it when they restart nodes one after the other. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { foundCluster, joinedId } from "@holdfast/replica";
import { Random, type VirtualClock } from "@holdfast/virtual";
import type { Clock } from "../src/ports.ts";
import { inCluster } from "./cluster.ts";
import { proposeMany, snapshotAll, TIGHT } from "./compacted.ts";
import { tap } from "./interference.ts";
import { bytes, Journal } from "./journal.ts";
import { entries } from "./writes.ts";

test("health: a restarted node reports trouble until it has caught up", async () => {
  await inCluster({}, async (cluster) => {
    await cluster.startAll();
    const leader = await cluster.leader();
    const follower = await cluster.follower();
    cluster.crash(follower);
    for (let i = 0; i < 20; i++) await cluster.replica(leader).propose(bytes(`${i}`));
    const seen = new Set<string>();
    // The follower gets heartbeats, but no entries.
    tap(cluster, (packet) => packet.kind !== "append-request" || packet.entries.length === 0);

    await cluster.start(follower);
    for (let i = 0; i < 100; i++) {
      seen.add(cluster.replica(follower).status().trouble ?? "none");
      await cluster.clock.sleep(10);
    }
    assert.deepEqual([...seen], ["knows no leader", "has applied entries only up to 1 of 21"]);

    cluster.network.filter = undefined;
    await cluster.agreed();
    assert.equal(cluster.replica(follower).status().trouble, undefined);
  });
});

test("health: a slow state machine reports trouble after five seconds, not at once", async () => {
  await inCluster({}, async (cluster) => {
    await cluster.startAll();
    const leader = await cluster.leader();
    const follower = await cluster.follower();
    await cluster.replica(leader).propose(bytes("a"));
    await cluster.agreed();
    cluster.member(follower).machine.before = () => cluster.clock.sleep(100);

    const writes = Array.from({ length: 80 }, (_, nth) =>
      cluster.replica(leader).propose(bytes(`${nth}`)),
    );
    await Promise.all(writes);
    await cluster.clock.sleep(4000);
    assert.equal(cluster.replica(follower).status().trouble, undefined);
    await cluster.clock.sleep(2000);
    const { trouble } = cluster.replica(follower).status();
    assert.match(trouble ?? "", /^has applied entries only up to \d\d of \d\d$/);

    cluster.member(follower).machine.before = undefined;
    await cluster.agreed();
    assert.equal(cluster.replica(follower).status().trouble, undefined);
    assert.equal(cluster.replica(leader).status().trouble, undefined);
  });
});

/** The defaults, which users have. */
const USUAL = {
  electionTimeoutMs: 1000,
  electionTimeoutMaxMs: 2000,
  heartbeatMs: 100,
  retransmitMs: 500,
};

/** Longer than two missed heartbeats, shorter than any election timeout. */
const NOTICED_MS = 310;

test("health: a leader without a majority and followers without a leader say so after two missed heartbeats", async () => {
  await inCluster({ config: USUAL }, async (cluster) => {
    await cluster.startAll();
    const leader = await cluster.leader();
    await cluster.agreed();
    const troubles = (): readonly (string | undefined)[] =>
      cluster.members.map(({ replica }) => replica?.status().trouble);
    const others = cluster.members.map(({ id }) => id).filter((id) => id !== leader);
    tap(cluster, () => false);

    await cluster.clock.sleep(150);
    assert.deepEqual(troubles(), [undefined, undefined, undefined]);
    await cluster.clock.sleep(NOTICED_MS - 150);
    assert.equal(cluster.replica(leader).status().role, "leader");
    assert.deepEqual(
      troubles(),
      cluster.members.map(({ id }) =>
        id === leader
          ? `reaches no majority: no answer from members ${others.join(" and ")}`
          : `hears nothing from its leader, member ${leader}`,
      ),
    );

    cluster.network.filter = undefined;
    await cluster.clock.sleep(NOTICED_MS);
    assert.deepEqual(troubles(), [undefined, undefined, undefined]);
  });
});

test("health: a leader whose peers acknowledge data, but answer late, reports no trouble", async () => {
  await inCluster({ config: USUAL }, async (cluster) => {
    const acknowledgedMsAgo = new Map<number, number>();
    const attach = cluster.network.attach.bind(cluster.network);
    cluster.network.attach = (id) =>
      Object.assign(attach(id), {
        acknowledgedMsAgo: (peer: number) => acknowledgedMsAgo.get(peer),
      });
    await cluster.startAll();
    const leader = await cluster.leader();
    const [slow = 0, gone = 0] = cluster.members.map(({ id }) => id).filter((id) => id !== leader);
    tap(cluster, ({ to }) => to !== leader);
    acknowledgedMsAgo.set(slow, 50);

    await cluster.clock.sleep(NOTICED_MS);
    assert.equal(cluster.replica(leader).status().trouble, undefined);
    acknowledgedMsAgo.set(slow, 400);
    const trouble = cluster.replica(leader).status().trouble ?? "";
    assert.match(trouble, new RegExp(`no answer from members ${slow} and ${gone}`));
  });
});

test("health: a healthy cluster under load on slow disks and a slow network reports no trouble", async () => {
  const random = new Random(1);
  const options = { config: USUAL, syncMs: () => random.below(120) };
  await inCluster(options, async (cluster) => {
    cluster.network.weather = { delayMs: 1, jitterMs: 60, lost: 0, repeated: 0 };
    await cluster.startAll();
    const leader = await cluster.leader();
    await cluster.replica(leader).propose(bytes("first"));
    await cluster.agreed();
    const writes: Promise<unknown>[] = [];
    const seen = new Set<string | undefined>();
    for (let ms = 0; ms < 60_000; ms += 10) {
      // In the second half only heartbeats are sent.
      if (ms < 30_000) writes.push(cluster.replica(leader).propose(bytes(`${ms}`)));
      await cluster.clock.sleep(10);
      for (const { replica } of cluster.members) seen.add(replica?.status().trouble);
    }
    await Promise.all(writes);
    assert.deepEqual([...seen], [undefined]);
  });
});

test("health: a state machine that is stuck in one command is reported after three heartbeats", async () => {
  await inCluster({ config: USUAL }, async (cluster) => {
    await cluster.startAll();
    const leader = await cluster.leader();
    const follower = await cluster.follower();
    await cluster.agreed();
    let release = (): void => {};
    cluster.member(follower).machine.before = () =>
      new Promise<void>((resolve) => {
        release = resolve;
      });

    await cluster.replica(leader).propose(bytes("a"));
    await cluster.clock.sleep(200);
    assert.equal(cluster.replica(follower).status().trouble, undefined);
    await cluster.clock.sleep(200);
    const { trouble, applied } = cluster.replica(follower).status();
    assert.equal(trouble, `is still busy applying what follows entry ${applied}`);

    release();
    await cluster.agreed();
    assert.equal(cluster.replica(follower).status().trouble, undefined);
  });
});

test("health: a state machine that is slow to restore a snapshot is not said to be stuck in a command", async () => {
  await inCluster(TIGHT, async (cluster) => {
    await cluster.startAll();
    const follower = await cluster.follower();
    cluster.crash(follower);
    await proposeMany(cluster, 5);
    await snapshotAll(cluster);

    const replica = await cluster.start(follower);
    const { machine } = cluster.member(follower);
    machine.restore = async (chunks) => {
      await cluster.clock.sleep(2000);
      await Journal.prototype.restore.call(machine, chunks);
    };
    await cluster.clock.sleep(1500);
    assert.equal(replica.status().trouble, "is loading the snapshot up to entry 6");

    await cluster.agreed();
    assert.equal(replica.status().trouble, undefined);
  });
});

test("health: a node that loses touch with its leader while it joins says that it only has to wait", async () => {
  await inCluster({ ...TIGHT, size: 2, isUnfounded: true }, async (cluster) => {
    const state = { snapshot: undefined, entries: entries(1, 1, 1), floor: 0 };
    await foundCluster(cluster.member(1).disk, 1, state, () => 7);
    const leader = await cluster.start(1);
    await leader.propose(bytes("a"));
    await leader.snapshot();
    const node = { id: joinedId(2, 2 ** 40), storeId: 0, name: "n2", address: "2" };
    const nodes = [...leader.members.nodes, node];
    leader.request({ kind: "change-members", voters: [1], learners: [node.id], nodes });
    tap(cluster, ({ kind }) => kind !== "snapshot-request");
    const joiner = await cluster.start(2);
    await cluster.until("it follows", () => joiner.status().leader === 1);

    tap(cluster, () => false);
    await cluster.clock.sleep(2000);

    assert.match(joiner.status().trouble ?? "", /^is joining its cluster, and only has to wait/);
  });
});

test("health: if commands hold up the processes, they are named, not the silence of the others", async () => {
  let computedMs = 0;
  let clock: VirtualClock | undefined;
  const machineTime: Clock = {
    now: () => (clock?.now() ?? 0) + computedMs,
    soon: (run) => clock?.soon(run),
    setTimer: (delayMs, run) => (clock as VirtualClock).setTimer(delayMs, run),
  };
  await inCluster({ config: USUAL, replica: { clock: machineTime } }, async (cluster) => {
    clock = cluster.clock;
    await cluster.startAll();
    const leader = await cluster.leader();
    await cluster.agreed();
    cluster.member(leader).machine.before = () => {
      computedMs += 400;
    };
    const seen = new Set<string | undefined>();
    const commands = Array.from({ length: 5 }, (_, nth) =>
      cluster.replica(leader).propose(bytes(`${nth}`)),
    );
    const watch = async (): Promise<void> => {
      for (let i = 0; i < 100; i++) {
        seen.add(cluster.replica(leader).status().trouble);
        await cluster.clock.sleep(0.1);
      }
    };
    await Promise.all([...commands, watch()]);
    const text = "is held up by its own commands: the last one took 400 ms";
    assert.deepEqual(seen, new Set([undefined, text]));
  });
});

test("health: a disk that doesn't respond is reported after an election timeout", async () => {
  await inCluster({ config: USUAL }, async (cluster) => {
    await cluster.startAll();
    const leader = await cluster.leader();
    const follower = await cluster.follower();
    await cluster.agreed();
    const hang = cluster.member(follower).disk.faults.hang();

    await cluster.replica(leader).propose(bytes("a"));
    await cluster.clock.sleep(900);
    assert.equal(cluster.replica(follower).status().trouble, undefined);
    await cluster.clock.sleep(200);
    assert.equal(cluster.replica(follower).status().trouble, "gets no response from its disk");

    hang.lift();
    await cluster.until("the disk responds", () => {
      return cluster.replica(follower).status().trouble === undefined;
    });
  });
});

test("health: entries that a former leader could not commit don't count as missing", async () => {
  await inCluster({}, async (cluster) => {
    await cluster.startAll();
    const former = await cluster.leader();
    await cluster.replica(former).propose(bytes("a"));
    tap(cluster, ({ from, to }) => from !== former && to !== former);
    const lost = Array.from({ length: 5 }, (_, nth) =>
      cluster.replica(former).propose(bytes(`${nth}`), { timeoutMs: 1000 }),
    );
    await Promise.allSettled(lost);
    assert.ok(cluster.replica(former).status().lastIndex > 6);
    await cluster.nextLeader(former);

    cluster.network.filter = undefined;
    await cluster.until("it has the new log", () => cluster.replica(former).status().applied === 3);
    await cluster.clock.sleep(6000);
    assert.equal(cluster.replica(former).status().trouble, undefined);
  });
});

test("health: a closed node says that it is closed", async () => {
  await inCluster({ size: 1 }, async (cluster) => {
    const replica = await cluster.start(1);
    await replica.propose(bytes("a"));
    assert.equal(replica.status().trouble, undefined);
    await replica.close();
    assert.equal(replica.status().trouble, "is closed");
  });
});
