/** Subjects and plans that are written out, for tests of one verdict or one sentence. */

import type { Goroutine, Output, Subject } from "../../src/subject.ts";
import type { Move, Plan } from "../../src/world/plan.ts";

/** A plan for three servers without random faults. */
export function planOf(...moves: [Move["kind"], servers?: number[], waitMs?: number][]): Plan {
  return {
    seed: 1,
    part: "D",
    size: 3,
    snapshotEvery: 0,
    hasEarlyTimeouts: true,
    lossPercent: 0,
    heldPercent: 0,
    jitterMs: 0,
    pauses: [],
    moves: moves.map(([kind, servers = [], waitMs = 0]) => ({ kind, servers, waitMs })),
  };
}

/** In each life, server k has the steps `scripts[k]`, one each ms. */
export function scripted(scripts: Output[][][], waiting: Goroutine[] = []): Subject {
  return {
    traits: { hasSnapshots: true, mayRepeat: false },
    places: [{ kind: "send", line: "raft.go:40", within: "applier" }],
    spawn: (id) => {
      const steps = scripts[id] ?? [];
      let done = 0;
      return {
        get wakeAtMs() {
          return done < steps.length ? done + 1 : Number.POSITIVE_INFINITY;
        },
        step: (_, { kind }) => (kind === "wake" ? (steps[done++] ?? []) : []),
        disk: () => ({ state: "", snapshot: "" }),
        waiting: () => (id === 0 ? waiting : []),
      };
    },
  };
}

/** Two servers lead in turn, and an old entry reaches a majority before it is overwritten. */
export const FIGURE_8: Plan = planOf(
  ["elect", [0, 1]],
  ["partition", [0]],
  ["start"],
  ["elect", [2, 1]],
  ["partition", [2]],
  ["start"],
  ["elect", [0, 1], 20],
  ["elect", [2, 1]],
);
