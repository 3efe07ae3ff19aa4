/** A snapshot writes all of the application's state again, so a large one is saved less often. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { machine } from "@holdfast/library";
import { type MemberScene, withMembers } from "./member-scene.ts";

const STEP = "-".repeat(100_000);
const LARGE_STEPS = 12;

const filled = machine({
  state: () => ({ text: "" }),
  commands: {
    grow: (state) => void Object.assign(state, { text: STEP.repeat(LARGE_STEPS) }),
    ignore: (_state, _text: string) => {},
  },
});

type Started = Awaited<ReturnType<typeof startFirst>>;

async function startFirst(stage: MemberScene) {
  stage.options = { snapshotEveryBytes: 150_000 };
  return (await stage.startAll(filled))[0];
}

/** The number of commands of 100 kB after which the member takes its next snapshot. */
async function stepsToSnapshot(stage: MemberScene, { cluster, replica }: Started): Promise<number> {
  const before = replica.status().snapshotIndex;
  let steps = 0;
  for (; replica.status().snapshotIndex === before; steps++) {
    await cluster.do.ignore(STEP);
    await stage.clock.sleep(20);
  }
  return steps;
}

test("machine-9 a member waits for as much log as its application's state has, also after a restart", () =>
  withMembers(async (stage) => {
    const member = await startFirst(stage);
    await member.cluster.do.grow();
    await member.replica.snapshot();
    assert.equal(await stepsToSnapshot(stage, member), LARGE_STEPS);

    await Promise.all(stage.voters.map((id) => stage.close(id)));
    assert.equal(await stepsToSnapshot(stage, await startFirst(stage)), LARGE_STEPS);
  }));

test("machine-9 the size of the store doesn't put a snapshot off", () =>
  withMembers(async (stage) => {
    const member = await startFirst(stage);
    for (let nth = 0; nth < LARGE_STEPS; nth++) await member.cluster.kv.put(`key ${nth}`, STEP);
    await member.replica.snapshot();
    assert.ok(member.replica.status().snapshotBytes > 1 << 20);
    assert.ok((await stepsToSnapshot(stage, member)) <= 2);
  }));
