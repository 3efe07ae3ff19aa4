/**
 * Real nodes that are restarted one after the other under steady writes (thesis §3.10). How long
 * the writes pause is checked in simulated time, in `replica/test/leadership.test.ts`.
 */

import assert from "node:assert/strict";
import { eventually } from "@holdfast/testkit";
import { JournalClients } from "./journal-clients.ts";
import { JournalCluster } from "./journal-cluster.ts";
import { seededTest } from "./seeded-test.ts";

/** Much longer than a transfer takes, even on a busy machine. */
const TIMING = { electionTimeoutMs: 8000, electionTimeoutMaxMs: 9000, heartbeatMs: 50 };
const CALL_MS = 120_000;

seededTest(
  "transfer-6 in a rolling restart each leader hands over, and no outcome is unknown",
  1,
  async (random, context) => {
    await using cluster = await JournalCluster.open(random, TIMING);
    await new JournalClients(cluster, CALL_MS).writeWithin(CALL_MS);
    const stepDowns: string[] = [];
    cluster.observe = (id, event) => {
      if (event.kind === "stepped-down") stepDowns.push(`${id} ${event.why}`);
    };
    const clients = new JournalClients(cluster, CALL_MS);
    let isOver = false;
    const writing = clients.writeWhile(() => !isOver);
    const handOvers: string[] = [];
    for (const id of [...cluster.ids, ...cluster.ids]) {
      if (cluster.node(id).status().role === "leader") handOvers.push(`${id} handed-over`);
      await cluster.node(id).close();
      await cluster.start(id);
      // The next node is restarted only when this one has caught up, and all can reach it.
      const isReady = (one: number): boolean => {
        const { trouble, unreachable } = cluster.node(one).status();
        return trouble === undefined && unreachable.length === 0;
      };
      await eventually("all are ready", () => cluster.ids.every(isReady));
    }
    isOver = true;
    await writing;
    context.diagnostic(`${clients.summary()}, ${handOvers.length} hand-overs`);
    assert.ok(handOvers.length >= 2, "each round restarts a leader");
    assert.deepEqual(stepDowns, handOvers);
    assert.equal(clients.unknown, 0);
    clients.check((await cluster.journals())[0] ?? []);
  },
);
