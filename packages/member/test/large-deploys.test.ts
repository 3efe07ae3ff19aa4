/** A changed command is found although it returns nothing, and the state is too large to hash. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { machine } from "@holdfast/library";
import { foundedBy } from "@holdfast/testkit";
import { withMembers } from "./member-scene.ts";

const ACCOUNTS = 15_000;

const bankAt = (fee: number) =>
  machine({
    state: () => ({
      archive: "",
      accounts: new Map<string, { balance: number }>(),
      journal: [] as number[],
      total: 0,
    }),
    commands: {
      fill(state, archiveBytes: number) {
        state.archive = "x".repeat(archiveBytes);
        for (let nth = 0; nth < ACCOUNTS; nth++) {
          state.accounts.set(`account ${nth}`, { balance: 0 });
          state.journal.push(0);
        }
      },
      charge({ accounts }, { id }: { id: string }) {
        const account = accounts.get(id);
        if (account !== undefined) account.balance -= fee;
      },
      open: ({ accounts }) => void accounts.set(`account ${accounts.size}`, { balance: -fee }),
      note: ({ journal }) => void journal.push(fee),
      count(state) {
        state.total += fee;
      },
    },
    queries: { balance: ({ accounts }, id: string) => accounts.get(id)?.balance },
  });

const id = "account 7000";

test("application-19 after a kill, a changed total, last record or record of the input is refused", async () => {
  for (const name of ["count", "note", "open", "charge"] as const) {
    await withMembers(async (stage) => {
      stage.voters = [1];
      stage.founding = foundedBy([1]);
      const { cluster } = await stage.start(1, bankAt(10));
      await cluster.do.fill(0);
      await (name === "charge" ? cluster.do.charge({ id }) : cluster.do[name]());
      await stage.kill(1);
      const changed = await stage.start(1, bankAt(12));
      const refusal = { reason: "differs", message: new RegExp(`in state\\.\\w+ .*"${name}"`) };
      await assert.rejects(changed.cluster.ask.balance(id), refusal);
      await stage.kill(1);
      const earlier = await stage.start(1, bankAt(10));
      assert.equal(await earlier.cluster.ask.balance(id), name === "charge" ? -10 : 0);
    });
  }
});

test("application-20 members that close with a state too large to save refuse any change in it", () =>
  withMembers(async (stage) => {
    const first = await stage.startAll(bankAt(10));
    await first[0].cluster.do.fill(9e6);
    await first[0].cluster.do.charge({ id });
    await first[0].cluster.do.charge({ id: "unknown" });
    for (const { cluster } of first) await cluster.ask.balance(id);
    for (const fee of [12, 10]) {
      await Promise.all([1, 2, 3].map((member) => stage.close(member)));
      const asked = (await stage.startAll(bankAt(fee))).map(({ cluster }) =>
        cluster.ask.balance(id).catch((error) => error.reason),
      );
      const answer = fee === 10 ? -10 : "differs";
      assert.deepEqual(await Promise.all(asked), [answer, answer, answer]);
    }
  }));

test("the state isn't read for a save while a snapshot reads it", () =>
  withMembers(async (stage) => {
    stage.voters = [1];
    stage.founding = foundedBy([1]);
    let [reading, mostReading] = [0, 0];
    const slow = machine({
      state: () => ({ total: 0 }),
      commands: { add: (state) => ++state.total },
      async *snapshot({ total }) {
        mostReading = Math.max(mostReading, ++reading);
        await stage.clock.sleep(2000);
        reading--;
        yield Uint8Array.of(total);
      },
      restore: () => assert.fail("no restart"),
    });
    const { cluster, replica } = await stage.start(1, slow);
    await stage.clock.sleep(10_000);
    await cluster.do.add();
    await replica.snapshot();
    assert.equal(mostReading, 1);
  }));
