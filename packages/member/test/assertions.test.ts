/** Wherever an assertion of a member fails, the member stops, and says that Holdfast has a bug. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { machine } from "@holdfast/library";
import { InvariantError } from "@holdfast/raft";
import { ADDRESSES, type ClientScene, withClients } from "./client-scene.ts";

const counter = machine({
  state: () => ({ count: 0 }),
  commands: { add: (state) => ++state.count },
  queries: { count: ({ count }) => count },
});

async function startAll(stage: ClientScene) {
  stage.peers.set(1, { random: () => 1, hash: String, call: () => Promise.resolve({}) });
  const all = await stage.startAll(counter);
  await all[0].cluster.do.add();
  await stage.clock.sleep(3000);
  return all;
}

type One = Awaited<ReturnType<typeof startAll>>[0];

function fail(): never {
  throw new InvariantError("planted");
}

/** Each makes an assertion of member 1 fail, and leads the member there. */
const PLACES: Record<string, (one: One, two: One, stage: ClientScene) => Promise<unknown>> = {
  "while it applies an entry"({ parts }, two) {
    parts.digests.check = fail;
    return two.cluster.do.add();
  },
  "while it takes a copy"({ parts }, two) {
    parts.agreement.verdicts.replaced = fail;
    return two.port.repairs.adopt(2);
  },
  "in the timer that compares states"({ parts }, two) {
    parts.agreement.verdicts.judge = fail;
    return two.cluster.do.add();
  },
  "in the timer of priorities"({ port }) {
    (port.preferred ?? assert.fail()).reports.spread = fail;
    return Promise.resolve();
  },
  "in a query"({ parts, cluster }) {
    parts.ask = fail;
    return assert.rejects(cluster.ask.count(), { code: "RAFT_INVARIANT" });
  },
  "at the end of a write"({ parts, cluster }) {
    parts.quota.release = fail;
    return assert.rejects(cluster.kv.put("key", "value"), { code: "RAFT_INVARIANT" });
  },
  "in the call of a client"({ port }, _two, stage) {
    port.store.range = fail;
    const client = stage.connect([ADDRESSES[0] ?? ""]);
    return assert.rejects(client.store.range({ key: Uint8Array.of(1) }, { timeoutMs: 5000 }));
  },
};

for (const [place, provoke] of Object.entries(PLACES)) {
  test(`an assertion that fails ${place} stops the member, and the others go on`, () =>
    withClients(1, async (stage) => {
      const [one, two] = await startAll(stage);

      await provoke(one, two, stage);
      await stage.clock.sleep(3000);

      assert.match(String(one.failures), /^BrokenInvariantError: Bug in Holdfast: planted/);
      assert.equal(one.replica.status().state, "failed");
      assert.ok((await two.cluster.do.add()) > 1);
    }));
}
