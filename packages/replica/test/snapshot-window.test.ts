/** Several chunks of a snapshot in flight, over links that are long, slow or lossy (§7). */

import assert from "node:assert/strict";
import { test } from "node:test";
import { allLinks } from "@holdfast/virtual";
import { type Cluster, inCluster } from "./cluster.ts";
import { snapshotAll } from "./compacted.ts";
import { tap } from "./interference.ts";
import { bytes } from "./journal.ts";

const CHUNK_BYTES = 1000;
const CHUNKS = 600;
const ROUND_TRIP_MS = 50;
const HEARTBEAT_MS = 50;
const FAR = {
  hasConnections: true,
  replica: { snapshotChunkBytes: CHUNK_BYTES },
  config: { trailingEntries: 0, retransmitMs: 500, heartbeatMs: HEARTBEAT_MS },
};

/** Sends a snapshot over links of this rate, and reports on it in virtual time. */
async function transfer(
  cluster: Cluster,
  bytesPerSecond: number,
  isLost = (_nth: number) => false,
  roundTripMs = ROUND_TRIP_MS,
) {
  await cluster.startAll();
  const laggard = await cluster.follower();
  cluster.crash(laggard);
  const leader = cluster.replica(await cluster.leader());
  for (let line = 0; line < 10; line++) {
    await leader.propose(bytes("x".repeat((CHUNKS * CHUNK_BYTES) / 10)));
  }
  await snapshotAll(cluster);
  cluster.network.weather = { delayMs: roundTripMs / 2, jitterMs: 0, lost: 0, repeated: 0 };
  cluster.network.slow(allLinks([1, 2, 3]), bytesPerSecond);
  const aloneMs = roundTripMs / 2 + (1000 * CHUNK_BYTES) / bytesPerSecond;
  const sentAt = new Map<number, number>();
  const seen = { sent: 0, queuedMsMax: 0 };
  tap(cluster, (packet) => {
    const now = cluster.clock.now();
    if (packet.kind === "snapshot-response") {
      const tookMs = now - (sentAt.get(packet.offset) ?? now);
      seen.queuedMsMax = Math.max(seen.queuedMsMax, tookMs - aloneMs);
    }
    if (packet.kind !== "snapshot-request") return true;
    sentAt.set(packet.offset + packet.data.length, now);
    return !isLost(++seen.sent);
  });
  await cluster.start(laggard);
  const { machine } = cluster.member(laggard);
  await cluster.until("it is restored", () => machine.restores === 1, 60_000);
  const times = [...sentAt.values()];
  const tookMs = Math.max(...times) - Math.min(...times);
  assert.equal((await cluster.agreed()).length, 10);
  return { ...seen, share: (1000 * CHUNKS * CHUNK_BYTES) / tookMs / bytesPerSecond };
}

for (const chunksPerRoundTrip of [2, 10]) {
  test(`§7 a transfer fills most of a link that holds ${chunksPerRoundTrip} chunks, and queues less than a heartbeat`, async () => {
    await inCluster(FAR, async (cluster) => {
      const rate = (1000 * chunksPerRoundTrip * CHUNK_BYTES) / ROUND_TRIP_MS;
      const { share, sent, queuedMsMax } = await transfer(cluster, rate);

      assert.ok(share > 0.8, `${share} of the bandwidth`);
      assert.ok(queuedMsMax < HEARTBEAT_MS, `${queuedMsMax} ms`);
      assert.equal(sent, CHUNKS + 1);
    });
  });
}

test("on a short and fast link, chunks share packets, also after a loss", async () => {
  await inCluster(FAR, async (cluster) => {
    const { sent } = await transfer(cluster, 10_000_000, (nth) => nth === 80, 2);

    assert.ok(sent < CHUNKS / 2, `${sent} packets`);
  });
});

test("E17 after a lost chunk, the chunks in flight are sent again once", async () => {
  await inCluster(FAR, async (cluster) => {
    const { sent } = await transfer(cluster, 200_000, (nth) => nth === 300);

    assert.ok(sent > CHUNKS + 5 && sent < CHUNKS + 20, `${sent} chunks`);
  });
});
