/** Three members with a small bank, for tests of members that differ. */

import assert from "node:assert/strict";
import { type At, machine } from "@holdfast/library";
import type { MemberScene } from "./member-scene.ts";

/** `rate` stands for a change of the code. */
export const bankAt = (rate = 1) =>
  machine({
    state: () => ({ euros: 0, order: [] as number[] }),
    commands: {
      deposit(state, euros: number) {
        state.euros += euros * rate;
        state.order.push(euros);
      },
      later: (_state, afterMs: number, at: At) =>
        void at.schedule("bonus", { afterMs, command: "deposit", input: 7 }),
      rate: () => rate,
    },
    queries: { euros: ({ euros }) => euros },
  });

/** Members with 10 euros, on which all have agreed: the leader first. */
export async function banks(stage: MemberScene, everyBytes?: number) {
  stage.config = { trailingEntries: 2 };
  stage.options = {
    ...stage.options,
    snapshotEveryEntries: 40,
    ...(everyBytes && { snapshotEveryBytes: everyBytes }),
  };
  const all = await stage.startAll(bankAt());
  await all[0].cluster.do.deposit(10);
  await stage.clock.sleep(5000);
  const leads = (one: (typeof all)[0]) => Number(one.replica.status().role === "leader");
  return all.toSorted((a, b) => leads(b) - leads(a)) as unknown as typeof all;
}

export type Bank = Awaited<ReturnType<typeof banks>>[0];
type Any = Pick<Bank, "replica" | "parts">;

export const idOf = ({ replica }: Any) => replica.status().id;
export const said = ({ parts }: Any) => parts.problems.map(({ text }) => text).join();
export const codesOf = ({ parts }: Any) => parts.problems.map(({ code }) => code).join();
export const hasTrouble = ({ parts }: Any) => parts.problems.some(({ isTrouble }) => isTrouble);
export const filesOf = (stage: MemberScene, one: Any) =>
  stage.files.get(idOf(one)) ?? assert.fail();
export const statesIn = (stage: MemberScene, one: Any) =>
  [...filesOf(stage, one).keys()].filter((name) => !name.endsWith(".info"));

export async function deposit(stage: MemberScene, at: Bank, times: number) {
  for (let nth = 0; nth < times; nth++) await at.cluster.do.deposit(1);
  await stage.clock.sleep(8000);
}
