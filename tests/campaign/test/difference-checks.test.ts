/** The faults that make members differ, and the checks of those members, in scripted worlds. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { TICK_MS } from "../src/library/checks/calm.ts";
import { Halts } from "../src/library/checks/halts.ts";
import { CANARY_VALUE } from "../src/library/checks/true-state.ts";
import { Divergence } from "../src/library/divergence.ts";

/** When the checks first object to a halted leader, whose peer is halted until `servesAt`. */
function firstObjectionAt(servesAt: number): number | undefined {
  const running = (role: string) => {
    const replica = { members: { voters: [1, 2] }, status: () => ({ role }) };
    return {
      program: {},
      member: { isHalted: true, machine: { problems: [] }, parts: { replica } },
    };
  };
  const [leader, peer] = [running("leader"), running("follower")];
  const scheduler = { now: 0 };
  const world = { members: [leader, peer], programs: [], plan: { members: 2 }, scheduler };
  const objections: number[] = [];
  const judge = {
    expect: (_: string, isKept: boolean) => isKept || objections.push(scheduler.now),
  };
  const [calm, trueState] = [{ faults: 0, electedAt: -1 }, { hasRewritten: () => false }];
  const halts = new Halts(world as never, judge as never, calm as never, trueState as never);
  for (; scheduler.now < 20_000; scheduler.now += TICK_MS) {
    peer.member.isHalted = scheduler.now < servesAt;
    halts.tick();
  }
  return objections[0];
}

test("a halted leader has 2 s to hand over, from when it has a successor", () => {
  assert.deepEqual([0, 5000].map(firstObjectionAt), [2000, 7000]);
});

test("a flipped bit doesn't undo one that the cluster has inherited from a recovery", () => {
  const value = Buffer.from(CANARY_VALUE);
  const store = { history: (_: unknown, visit: (row: object) => void) => visit({ value }) };
  const scene = {
    world: { dice: { fork() {} }, plan: { faults: [], differences: 1 } },
    machineState: {},
    calm: { disturb() {} },
    trueState: { applied() {} },
  };
  const values = new Set([String(value)]);

  for (let cluster = 0; cluster < 4; cluster++) {
    new Divergence(scene as never, async () => {}).flip({ member: { store } } as never);
    values.add(String(value));
  }

  assert.equal(values.size, 5);
});
