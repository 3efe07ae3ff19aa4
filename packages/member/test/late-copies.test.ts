/** What an outage or a restart leaves behind must not mislead the comparing and copying of states. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { machine } from "@holdfast/cluster";
import { type MemberScene, withMembers } from "./member-scene.ts";

const bank = machine({
  state: () => ({ euros: 0 }),
  commands: { deposit: (state, euros: number) => (state.euros += euros) },
  queries: { euros: ({ euros }) => euros },
});

/** Returns members that have agreed on 10 euros, the leader first. */
async function banks(stage: MemberScene) {
  const all = await stage.startAll(bank);
  await all[0].cluster.do.deposit(10);
  await stage.clock.sleep(5000);
  const leads = (one: (typeof all)[0]) => Number(one.replica.status().role === "leader");
  return all.toSorted((a, b) => leads(b) - leads(a)) as unknown as typeof all;
}

type Bank = Awaited<ReturnType<typeof banks>>[0];
const idOf = ({ replica }: Bank) => replica.status().id;

for (const outageMs of [15_000, 300_000]) {
  test(`application-12 a replay agrees with the running members about a copy that ends ${outageMs} ms late`, (t) =>
    withMembers(async (stage) => {
      const [leader, follower, away] = await banks(stage);
      await stage.kill(idOf(away));
      follower.state.euros += 100;
      await leader.cluster.do.deposit(1);
      await stage.clock.sleep(5000);
      const entryOf = leader.parts.ledgerEntry.bind(leader.parts);
      t.mock.method(leader.parts, "ledgerEntry", (entry: Parameters<typeof entryOf>[0]) => {
        const isLast = entry.kind === "chunk" && entry.bytes === undefined;
        if (isLast) stage.network.isolate(idOf(leader));
        return entryOf(entry);
      });

      const adopting = follower.port.repairs.adopt(idOf(leader)).catch(() => {});
      await stage.clock.sleep(outageMs);
      stage.network.heal();
      await adopting;
      await stage.clock.sleep(5000);
      const answered = await follower.cluster.do.deposit(1);
      await stage.close(idOf(follower));
      const back = await stage.start(idOf(follower), bank);

      assert.equal(await back.cluster.ask.euros(), answered);
    }));
}
