/** Entries wait briefly for a follower that the quorum doesn't need, and never for another one. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { NodeId, RaftConfig } from "@holdfast/raft";
import type { Lane } from "@holdfast/replica";
import { type Cluster, inCluster } from "./cluster.ts";
import { bytes } from "./journal.ts";

const PACKET_MS = 0.1;
const SYNC_MS = 0.2;
const COMMIT_MS = 2 * PACKET_MS + SYNC_MS;
const WRITES = 50;

interface Scene {
  readonly cluster: Cluster;
  readonly fast: NodeId;
  readonly slow: NodeId;
  readonly syncMs: Map<NodeId, number>;
  /** How many packets to each member have waited. */
  readonly delayed: Map<NodeId, number>;
  /** Resolves with the latency of each write, in ms. By default the leader takes them. */
  readonly write: (count: number, via?: NodeId) => Promise<number[]>;
}

/** Gives the virtual network `sendWithin`, as the network over TCP has it. */
function allowDelays({ network, clock }: Cluster, delayed: Map<NodeId, number>): void {
  const attach = network.attach.bind(network);
  network.attach = (id) => {
    const port = attach(id);
    const send = port.send.bind(port);
    const waiting = new Map<string, Uint8Array[]>();
    const flush = (to: NodeId, lane: Lane, packets = waiting.get(`${to} ${lane}`)): void => {
      if (packets !== waiting.get(`${to} ${lane}`)) return;
      waiting.delete(`${to} ${lane}`);
      for (const packet of packets ?? []) send(to, lane, packet);
    };
    return Object.assign(port, {
      send(to: NodeId, lane: Lane, packet: Uint8Array): boolean {
        flush(to, lane);
        return send(to, lane, packet);
      },
      sendWithin(to: NodeId, lane: Lane, packet: Uint8Array, delayMs: number): boolean {
        const packets = waiting.get(`${to} ${lane}`) ?? [];
        waiting.set(`${to} ${lane}`, packets);
        if (packets.push(packet) === 1) clock.setTimer(delayMs, () => flush(to, lane, packets));
        delayed.set(to, (delayed.get(to) ?? 0) + 1);
        return true;
      },
    });
  };
}

function inScene(config: Partial<RaftConfig>, body: (scene: Scene) => Promise<void>) {
  const syncMs = new Map<NodeId, number>();
  const options = { config, hasConnections: true, replica: { segmentBytes: 1 << 20 } };
  return inCluster({ ...options, syncMs: (id) => syncMs.get(id) ?? SYNC_MS }, async (cluster) => {
    const delayed = new Map<NodeId, number>();
    allowDelays(cluster, delayed);
    cluster.network.overrideWeather({ delayMs: PACKET_MS, jitterMs: 0, lost: 0, repeated: 0 });
    await cluster.startAll();
    const leader = await cluster.leader();
    const fast = cluster.otherThan(leader);
    const slow = cluster.otherThan(leader, fast);
    syncMs.set(slow, 1.5 * SYNC_MS);
    const write = async (count: number, via = leader): Promise<number[]> => {
      const latencies: number[] = [];
      while (latencies.length < count) {
        const began = cluster.clock.now();
        await cluster.replica(via).propose(bytes(`at ${began}`));
        latencies.push(cluster.clock.now() - began);
      }
      return latencies;
    };
    await write(WRITES);
    delayed.clear();
    await body({ cluster, fast, slow, syncMs, delayed, write });
    await cluster.agreed();
  });
}

function assertAtMost(latencies: readonly number[], limitMs: number): void {
  assert.ok(Math.max(...latencies) <= limitMs + 0.01, latencies.join());
}

test("most entries for the slower follower wait, and no commit does", () =>
  inScene({}, async ({ slow, delayed, write }) => {
    assertAtMost(await write(WRITES), COMMIT_MS);
    assert.deepEqual([...delayed.keys()], [slow]);
    assert.ok((delayed.get(slow) ?? 0) > 0.8 * WRITES);
  }));

test("if the faster follower stalls, one commit waits 5 ms longer", () =>
  inScene({ commitIndexDelayMs: 40 }, async ({ fast, syncMs, write }) => {
    syncMs.set(fast, 80);
    const [first = 0, ...others] = await write(WRITES);
    assertAtMost([first], 5 + 2 * COMMIT_MS);
    assertAtMost(others, COMMIT_MS + SYNC_MS);
  }));

test("a follower that has become the faster one is needed again", () =>
  inScene({}, async ({ fast, syncMs, delayed, write }) => {
    syncMs.set(fast, 5 * SYNC_MS);
    await write(WRITES);
    delayed.clear();
    assertAtMost(await write(WRITES), COMMIT_MS + SYNC_MS / 2);
    assert.deepEqual([...delayed.keys()], [fast]);
  }));

test("nothing waits for a follower whose own callers wait", () =>
  inScene({}, async ({ slow, delayed, write }) => {
    await write(WRITES, slow);
    assert.equal(delayed.get(slow), undefined);
  }));

test("nothing waits if writes are rare", () =>
  inScene({}, async ({ cluster, delayed, write }) => {
    for (let pauseMs = 6; pauseMs < 120; pauseMs += 7) {
      await new Promise<void>((resolve) => cluster.clock.setTimer(pauseMs, resolve));
      await write(1);
    }
    assert.equal(delayed.size, 0);
  }));

test("a follower that confirms a read between two writes doesn't count as late", () =>
  inScene({}, async ({ cluster, write }) => {
    const leader = cluster.replica(await cluster.leader());
    for (let round = 0; round < WRITES; round++) {
      await leader.read(() => {});
      assertAtMost(await write(1), COMMIT_MS);
    }
  }));

test("nothing waits if commitIndexDelayMs is 0", () =>
  inScene({ commitIndexDelayMs: 0 }, async ({ delayed, write }) => {
    await write(WRITES);
    assert.equal(delayed.size, 0);
  }));
