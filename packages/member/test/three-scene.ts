/** The set-up of the README: three members with a machine, which make the calls themselves. */

import assert from "node:assert/strict";
import { type At, machine } from "@holdfast/library";
import type { MemberScene } from "./member-scene.ts";

export const nested = (levels: number): unknown => (levels === 0 ? 0 : [nested(levels - 1)]);
export const zeros = (length: number): Uint8Array => new Uint8Array(length);

export const counter = machine({
  state: () => ({ runs: 0 }),
  commands: {
    take: (state, _input: unknown) => ++state.runs,
    give(state, bytes: number) {
      state.runs++;
      return zeros(bytes);
    },
    nest: (_state, levels: number) => nested(levels),
    later: (_state, afterMs: number, at: At) => at.schedule("timer", { afterMs, command: "take" }),
  },
  queries: { runs: ({ runs }) => runs },
});

export async function startThree(stage: MemberScene) {
  const all = await stage.startAll(counter);
  for (const { cluster } of all) await cluster.ask.runs();
  const withRole = (role: string) =>
    all.find(({ replica }) => replica.status().role === role) ?? assert.fail(`no ${role}`);
  const [leader, follower] = [withRole("leader"), withRole("follower")];
  return { all, leader, follower, callers: [leader, follower] };
}
