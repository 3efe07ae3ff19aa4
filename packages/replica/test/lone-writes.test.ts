/** The turns of a lone write don't wait for more input, and those of many writes do. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Cluster, inCluster } from "./cluster.ts";
import { bytes } from "./journal.ts";

const ROUNDS = 20;

/** Gives the virtual clock `promptly`. The result counts the prompt turns in rounds of writes. */
async function start(cluster: Cluster) {
  let turns = 0;
  let writes = 0;
  Object.assign(cluster.clock, {
    promptly(run: () => void) {
      turns++;
      queueMicrotask(run);
    },
  });
  cluster.network.overrideWeather({ delayMs: 0.1, jitterMs: 0, lost: 0, repeated: 0 });
  await cluster.startAll();
  return async (via: number, callers: number) => {
    turns = 0;
    const write = () => cluster.replica(via).propose(bytes(`write ${writes++}`));
    for (let round = 0; round < ROUNDS; round++) {
      await Promise.all(Array.from({ length: callers }, write));
    }
    return turns;
  };
}

test("each hop of a lone write is prompt, also after a burst, but no hop of a batch is", () =>
  inCluster({ syncMs: () => 0.2 }, async (cluster) => {
    const promptTurns = await start(cluster);
    const follower = cluster.otherThan(await cluster.leader());
    await promptTurns(follower, 10);
    assert.equal(await promptTurns(follower, 10), 0);
    await promptTurns(follower, 1);
    // The hops are the call, its forwarding, the entry, its acknowledgment and the commit.
    assert.ok((await promptTurns(follower, 1)) >= 5 * ROUNDS);
    await cluster.agreed();
  }));

test("a sole voter that writes in a loop lets the event loop run between its writes", () =>
  inCluster({ size: 1 }, async (cluster) => {
    const promptTurns = await start(cluster);
    assert.equal(await promptTurns(await cluster.leader(), 1), 0);
  }));
