/**
 * Snapshots of a running replica (§7): by policy, on demand, by the application, and from a leader.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { decodePacket } from "@holdfast/replica";
import { inCluster } from "./cluster.ts";
import { proposeMany, TIGHT } from "./compacted.ts";
import { bytes } from "./journal.ts";

/** A node that missed 20 entries needs a snapshot, in many chunks. */
const IN_CHUNKS = {
  replica: { snapshotEveryEntries: 20, snapshotChunkBytes: 64 },
  config: { trailingEntries: 0 },
};

test("snapshotEveryEntries: a snapshot is taken after that many entries, and compacts the log", async () => {
  const options = { replica: { snapshotEveryEntries: 10 }, config: { trailingEntries: 3 } };
  await inCluster(options, async (cluster) => {
    await cluster.startAll();
    await proposeMany(cluster, 35);
    await cluster.agreed();

    for (const { id, machine } of cluster.members) {
      await cluster.until("the log is short", () => {
        const { logStart, snapshotIndex, lastIndex } = cluster.replica(id).status();
        return snapshotIndex > lastIndex - 10 && logStart === snapshotIndex - 3;
      });
      // The first interval is shorter on some nodes.
      assert.ok(machine.snapshots === 3 || machine.snapshots === 4);
      assert.equal(cluster.replica(id).status().snapshotBytes > 100, true);
    }
  });
});

test("snapshotEveryBytes: a snapshot is taken after that many bytes", async () => {
  await inCluster({ size: 1, replica: { snapshotEveryBytes: 1000 } }, async (cluster) => {
    await cluster.start(1);
    await proposeMany(cluster, 60);
    await cluster.until("a snapshot", () => cluster.replica(1).status().snapshotIndex > 0);
  });
});

test("B23 I3 restart: the state is that of the snapshot and the log after it, with nothing applied twice", async () => {
  const options = { replica: { snapshotEveryEntries: 10 }, config: { trailingEntries: 0 } };
  await inCluster(options, async (cluster) => {
    await cluster.startAll();
    await proposeMany(cluster, 25);
    const lines = await cluster.agreed();

    for (const { id } of cluster.members) cluster.crash(id);
    await cluster.startAll();
    await proposeMany(cluster, 1, "after");

    assert.deepEqual(await cluster.agreed(), [...lines, "after 1"]);
    for (const { machine } of cluster.members) {
      assert.equal(machine.restores, 1);
      assert.equal(machine.given.length < 25, true, "the rest came from the snapshot");
    }
  });
});

test("a follower that needs compacted entries gets the snapshot in many chunks, and goes on from there", async () => {
  await inCluster(IN_CHUNKS, async (cluster) => {
    await cluster.startAll();
    await proposeMany(cluster, 3);
    const follower = await cluster.follower();
    cluster.crash(follower);
    await proposeMany(cluster, 100, "more");

    let chunks = 0;
    cluster.network.filter = (from, to, lane, raw) => {
      if (decodePacket(raw, from, to).kind === "snapshot-request") {
        assert.equal(lane, "snapshot");
        chunks++;
      }
      return true;
    };
    await cluster.start(follower);
    const lines = await cluster.agreed();

    assert.equal(lines.length, 103);
    assert.equal(chunks > 10, true);
    assert.equal(cluster.member(follower).machine.restores, 1);
    assert.equal(cluster.replica(follower).status().snapshotIndex > 0, true);

    // A restart begins from an installed snapshot as from a local one.
    cluster.crash(follower);
    await cluster.start(follower);
    assert.equal(cluster.member(follower).machine.restores, 1);
    assert.deepEqual(await cluster.agreed(), lines);
  });
});

test("E4 a follower catches up under load, though three newer snapshots are taken during its transfer", async () => {
  // Up to four chunks share a packet, and the transfer has to outlast three snapshots.
  const replica = { ...IN_CHUNKS.replica, snapshotChunkBytes: 8 };
  await inCluster({ ...IN_CHUNKS, replica }, async (cluster) => {
    await cluster.startAll();
    const follower = await cluster.follower();
    cluster.crash(follower);
    await proposeMany(cluster, 600);
    const leader = await cluster.leader();
    let isWriting = true;
    const writing = (async () => {
      while (isWriting) {
        await cluster.replica(leader).propose(bytes("meanwhile"));
        await cluster.clock.sleep(1);
      }
    })();

    const before = cluster.replica(leader).status().snapshotIndex;
    await cluster.start(follower);
    await cluster.until("it has caught up", () => {
      const { applied } = cluster.replica(follower).status();
      return applied > 0 && applied > cluster.replica(leader).status().applied - 20;
    });

    assert.ok(cluster.replica(leader).status().snapshotIndex > before + 60);
    assert.equal(cluster.member(follower).machine.restores, 1);

    isWriting = false;
    await writing;
    await cluster.agreed();

    const { disk } = cluster.member(leader);
    await cluster.replica(leader).snapshot();
    const stored = (await disk.list()).filter((name) => name.endsWith(".snap"));
    assert.equal(stored.length, 1, "the one that was sent is removed, too");
  });
});

test("E2 a transfer continues where it stopped when the network was down, and is sent no faster than allowed", async () => {
  const config = { ...IN_CHUNKS.config, snapshotBytesPerSecond: 1000 };
  await inCluster({ ...IN_CHUNKS, config }, async (cluster) => {
    await cluster.startAll();
    const follower = await cluster.follower();
    cluster.crash(follower);
    await proposeMany(cluster, 200);
    const offsets: number[] = [];
    cluster.network.filter = (from, to, _lane, raw) => {
      const packet = decodePacket(raw, from, to);
      if (packet.kind === "snapshot-request") offsets.push(packet.offset);
      return true;
    };
    const { term } = cluster.replica(await cluster.leader()).status();

    await cluster.start(follower);
    const startedAt = cluster.clock.now();
    await cluster.until("some chunks have arrived", () => offsets.length > 5);
    cluster.network.isolate(follower);
    await cluster.clock.sleep(2000);
    cluster.network.heal();
    assert.equal((await cluster.agreed()).length, 200);

    const bytes = offsets.at(-1) ?? 0;
    assert.ok(bytes > 1000);
    assert.deepEqual(
      offsets,
      [...offsets].sort((a, b) => a - b),
      "it never went back",
    );
    assert.equal(offsets.filter((offset) => offset === 0).length, 1);
    assert.ok(cluster.clock.now() - startedAt > bytes, "1000 bytes per second are one per ms");
    assert.equal(
      cluster.replica(await cluster.leader()).status().term,
      term,
      "no member campaigned",
    );
  });
});

test("E2 a snapshot that was interrupted by a crash of the receiver is sent again", async () => {
  await inCluster(IN_CHUNKS, async (cluster) => {
    await cluster.startAll();
    const follower = await cluster.follower();
    cluster.crash(follower);
    await proposeMany(cluster, 60);
    for (let round = 0; round < 3; round++) {
      let chunks = 0;
      cluster.network.filter = (from, to, _lane, raw) => {
        if (decodePacket(raw, from, to).kind === "snapshot-request") chunks++;
        return true;
      };
      await cluster.start(follower);
      await cluster.until("some chunks have arrived", () => chunks > 2 + 3 * round);
      cluster.crash(follower, "all");
    }

    cluster.network.filter = undefined;
    await cluster.start(follower);
    assert.equal((await cluster.agreed()).length, 60);
  });
});

test("snapshot() resolves with the index that it covers, and takes no second one without new entries", async () => {
  await inCluster({ size: 1 }, async (cluster) => {
    await cluster.start(1);
    await cluster.leader();
    const { index } = await cluster.replica(1).propose(bytes("a"));
    assert.equal(await cluster.replica(1).snapshot(), index);
    assert.equal(await cluster.replica(1).snapshot(), index);
    assert.equal(cluster.member(1).machine.snapshots, 1);

    const more = await Promise.all([
      cluster.replica(1).propose(bytes("b")),
      cluster.replica(1).snapshot(),
    ]);
    assert.equal(more[1] >= index, true);
  });
});

test("compact() takes the application's snapshot while the last entry in it is still being applied", async () => {
  await inCluster({ config: { trailingEntries: 0 } }, async (cluster) => {
    await cluster.startAll();
    const kept: Promise<void>[] = [];
    for (const member of cluster.members) {
      const { machine } = member;
      const apply = machine.apply.bind(machine);
      machine.apply = (command, at) => {
        const result = apply(command, at);
        if (at.index % 10 !== 0) return result;
        const state = bytes(machine.lines.map((line) => `${line}\n`).join(""));
        const done = member.replica?.compact(at.index, [state]);
        assert(done !== undefined);
        kept.push(done);
        return result;
      };
    }

    await proposeMany(cluster, 35);
    const lines = await cluster.agreed();
    await Promise.all(kept);

    for (const { id } of cluster.members) {
      const { snapshotIndex, logStart } = cluster.replica(id).status();
      assert.equal(snapshotIndex, 30);
      assert.equal(logStart, 30);
      cluster.crash(id);
    }

    await cluster.startAll();
    assert.deepEqual(await cluster.agreed(), lines);
  });
});

test("compact() compacts the log only after the entry is applied, even if the snapshot is on disk earlier", async () => {
  await inCluster({ size: 1, config: { trailingEntries: 0 } }, async (cluster) => {
    await cluster.start(1);
    await cluster.leader();
    const { machine, replica } = cluster.member(1);
    Object.assign(machine, {
      apply: async (_command: Uint8Array, { index }: { readonly index: number }) => {
        await replica?.compact(index, [bytes("state\n")]);
        assert.equal((replica?.status().applied ?? index) < index, true);
        return index;
      },
    });

    const { result } = await cluster.replica(1).propose(bytes("a"));
    await cluster.until(
      "the log is compacted",
      () => cluster.replica(1).status().logStart === result,
    );
  });
});

test("E10 a snapshot that became due while another was being saved is taken after it", async () => {
  const options = {
    size: 1,
    replica: { snapshotEveryEntries: 10 },
    config: { trailingEntries: 0 },
  };
  await inCluster({ ...options, syncMs: () => 30 }, async (cluster) => {
    await cluster.start(1);
    await cluster.leader();
    await Promise.all(
      Array.from({ length: 9 }, (_, i) => cluster.replica(1).propose(bytes(`${i}`))),
    );

    // While the first snapshot is being saved, one last batch arrives.
    await Promise.all(
      Array.from({ length: 15 }, (_, i) => cluster.replica(1).propose(bytes(`${i}`))),
    );

    const { applied } = cluster.replica(1).status();
    await cluster.until("a snapshot of all", () => {
      return applied - cluster.replica(1).status().snapshotIndex < 10;
    });
  });
});

test("compact() refuses an index that isn't applied yet, and ignores one before the newest snapshot", async () => {
  await inCluster({ size: 1, config: { trailingEntries: 0 } }, async (cluster) => {
    await cluster.start(1);
    await proposeMany(cluster, 5);
    const replica = cluster.replica(1);
    const { lastIndex } = replica.status();
    for (const index of [lastIndex + 1, -1, 1.5]) {
      await assert.rejects(replica.compact(index, [bytes("x")]), { code: "SNAPSHOT_REFUSED" });
    }
    await replica.compact(lastIndex, [bytes("x\n")]);
    await replica.compact(2, [bytes("older")]);
    assert.equal(replica.status().snapshotIndex, lastIndex);
  });
});

test("when the state machine can't return its state, snapshot() fails with the reason, and the next one works", async () => {
  await inCluster({ size: 1 }, async (cluster) => {
    await cluster.start(1);
    await proposeMany(cluster, 5);
    const { machine, failures } = cluster.member(1);
    const snapshot = machine.snapshot.bind(machine);

    machine.snapshot = () => assert.fail("busy");
    await assert.rejects(cluster.replica(1).snapshot(), { code: "SNAPSHOT_FAILED" });
    assert.match(cluster.replica(1).status().snapshotFailure ?? "", /busy/);

    machine.snapshot = snapshot;
    assert.equal(await cluster.replica(1).snapshot(), cluster.replica(1).status().applied);
    assert.equal(cluster.replica(1).status().snapshotFailure, undefined);
    assert.deepEqual(failures, []);
  });
});

test("a snapshot from the leader ends the report of a local one that has failed", async () => {
  await inCluster(TIGHT, async (cluster) => {
    await cluster.startAll();
    await proposeMany(cluster, 5);
    const id = await cluster.follower();
    const { machine } = cluster.member(id);
    machine.snapshot = () => assert.fail("busy");
    await assert.rejects(cluster.replica(id).snapshot(), { code: "SNAPSHOT_FAILED" });

    cluster.network.isolate(id);
    await proposeMany(cluster, 5);
    await cluster.replica(await cluster.leader()).snapshot();
    await cluster.clock.sleep(1000);
    cluster.network.heal();
    await cluster.until("it is restored", () => machine.restores === 1);

    assert.equal(cluster.replica(id).status().snapshotFailure, undefined);
  });
});

test("H12 a node without space for a snapshot still takes commands", async () => {
  await inCluster({ size: 1 }, async (cluster) => {
    let isFull = false;
    cluster.member(1).disk = cluster.newDisk(1, (_count, operation, name) =>
      isFull && operation === "write" && name.startsWith("snapshot") ? "no-space" : undefined,
    );
    await cluster.start(1);
    await proposeMany(cluster, 5);

    isFull = true;
    await assert.rejects(cluster.replica(1).snapshot(), { code: "SNAPSHOT_FAILED" });
    await proposeMany(cluster, 1, "more");

    isFull = false;
    await cluster.replica(1).snapshot();
    assert.equal(cluster.replica(1).status().state, "running");
  });
});

test("G10 while a large state is being read, heartbeats continue and no node campaigns", async () => {
  await inCluster({}, async (cluster) => {
    await cluster.startAll();
    await proposeMany(cluster, 20);
    const leader = await cluster.leader();
    const { term } = cluster.replica(leader).status();
    const { machine } = cluster.member(leader);
    machine.snapshot = () => [];
    Object.assign(machine, {
      snapshot: async function* (): AsyncGenerator<Uint8Array> {
        for (const line of machine.lines) {
          await cluster.clock.sleep(100);
          yield bytes(`${line}\n`);
        }
      },
    });

    const before = machine.lines.length;
    const taken = cluster.replica(leader).snapshot();
    const during = cluster.replica(leader).propose(bytes("during"), { timeoutMs: 60_000 });

    const index = await taken;
    assert.equal((await during).result, before + 1);
    assert.equal((await during).index, index + 1, "not in the snapshot");
    assert.equal(cluster.replica(leader).status().term, term);
  });
});
