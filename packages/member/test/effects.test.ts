/** Each row of the table of effects, on a member that has that kind of difference. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { machine } from "@holdfast/cluster";
import type { DifferenceKind } from "../src/consistency/effects.ts";
import { type MemberScene, withMembers } from "./member-scene.ts";

/** `local` stands for anything that differs between processes. */
const plain = (local: number) =>
  machine({
    state: () => ({ value: 0 }),
    commands: { show: () => local, store: (state) => void Object.assign(state, { value: local }) },
    queries: { value: ({ value }) => value },
  });

const opaque = (local: number) =>
  machine({
    ...plain(local),
    snapshot: () => [Uint8Array.of(0)],
    restore: async () => ({ value: 0 }),
  });

/** Runs one command, and resolves with member 3. */
async function run(
  stage: MemberScene,
  name: "show" | "store",
  second: number,
  third: number,
  code = plain,
) {
  const first = await stage.start(1, code(1));
  await stage.start(2, code(second));
  const last = await stage.start(3, code(third));
  await stage.clock.sleep(3000);
  await first.cluster.do[name]();
  return last;
}

async function restart(stage: MemberScene, second: number, before: number) {
  await run(stage, "store", second, before);
  await stage.clock.sleep(3000);
  await stage.kill(3);
  return await stage.start(3, plain(3));
}

type Row = [
  cause: (stage: MemberScene) => ReturnType<typeof run>,
  code: string,
  backup: "take" | "refuse",
  serves: boolean,
];

const ROWS: Record<DifferenceKind, Row> = {
  results: [(stage) => run(stage, "show", 1, 3), "differs", "take", true],
  "opaque-results": [(stage) => run(stage, "show", 1, 3, opaque), "differs", "refuse", true],
  dispute: [(stage) => run(stage, "store", 2, 3), "differs", "refuse", true],
  suspect: [(stage) => restart(stage, 2, 3), "differs-suspect", "refuse", true],
  outvoted: [(stage) => run(stage, "store", 1, 3), "differs-quarantined", "refuse", false],
  replay: [(stage) => restart(stage, 1, 1), "differs-quarantined", "refuse", false],
};

for (const [kind, [cause, code, backup, serves]] of Object.entries(ROWS)) {
  test(`a difference of the kind ${kind} has its effect on health, backups and answers`, () =>
    withMembers(async (stage) => {
      const { parts } = await cause(stage);
      const { verdicts, quarantine } = parts.agreement;
      const end = stage.clock.now() + 10_000;
      while (!verdicts.differences.some((one) => one.kind === kind)) {
        assert.ok(stage.clock.now() < end, "the difference isn't found");
        await stage.clock.sleep(5);
      }

      assert.equal(parts.problems[0]?.code, code);
      assert.equal(parts.ruleOnSnapshot("scheduled-backup").kind, backup);
      assert.equal(quarantine.state.why === undefined, serves);
    }));
}

for (const [kind, [, , , serves]] of Object.entries(ROWS)) {
  test(`a leader with a difference of the kind ${kind} ${serves ? "stays" : "hands over"}`, () =>
    withMembers(async (stage) => {
      const all = await Promise.all([1, 2, 3].map((id) => stage.start(id, plain(1))));
      await all[0]?.cluster.do.store();
      const leader = all.find(({ replica }) => replica.status().role === "leader") ?? assert.fail();
      // A real difference turns into another kind or is repaired, so this one is held in place.
      const value = [{ kind, part: "state", text: "differs", others: [1, 2, 3] }];
      Object.defineProperty(leader.parts.agreement.verdicts, "differences", {
        get: () => value,
        set() {},
      });

      await leader.cluster.do.show().catch(() => {});
      await stage.clock.sleep(3000);

      assert.equal(leader.replica.status().role === "leader", serves);
    }));
}
