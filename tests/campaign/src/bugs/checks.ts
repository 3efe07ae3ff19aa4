/**
 * The checks that may find a planted bug, by the start of their names. Other failures, such as a
 * thread that died, don't count.
 */

import type { PlantedBug } from "./bug.ts";

/** Safety: a wrong state, message or answer, or a failed assertion. */
export const WRONG: readonly string[] = [
  "answer:",
  "cluster:",
  "durable:",
  "history:",
  "server: refuses a message from another server",
  "server: starts with the directory of another node",
  "state:",
  "step:",
  // Assertions in production code, by module.
  "advanceCommit:",
  "append-request:",
  "apply pump:",
  "becomeCandidate:",
  "becomeFollower:",
  "becomeLeader:",
  "becomePreCandidate:",
  "candidate:",
  "codec:",
  "disk queue:",
  "election:",
  "follow:",
  "follower:",
  "incoming:",
  "leader:",
  "learnCommit:",
  "log:",
  "log.",
  "pre-candidate:",
  "progress: match",
  "progress: next",
  "progress: flow",
  "progress: window",
  "progress.",
  "proposals:",
  "quorum:",
  "read:",
  "reads:",
  "replicate:",
  "restore:",
  "segments.",
  "sessions:",
  "snapshots.",
  "truncateLog:",
  "wal.",
  "write:",
];

/** Progress: the healed majority does too little, or a leader is disturbed without a reason. */
export const STUCK: readonly string[] = ["liveness:", "progress: operation", "stickiness:"];

/** Storage: a server can't read what it wrote. */
export const STORE: readonly string[] = ["server: refuses to start", "server: stopped itself"];

/** For bugs of the store: the engine to find them with, and its checks. */
export const BY_STORE: Pick<PlantedBug, "engine" | "expect"> = {
  engine: "store-engine.js",
  expect: [
    ...WRONG,
    ...STUCK,
    ...STORE,
    "cache:",
    "lease:",
    "packs:",
    "store:",
    "watch:",
    // An assertion while the store frees space, which nothing waits for.
    "campaign: unhandled rejection",
  ],
};

/** For bugs of the library: its engine, the recipe that provokes the bug, and the checks. */
export function inLibrary(
  recipe: string,
  expect: readonly string[],
): Pick<PlantedBug, "engine" | "recipe" | "expect" | "seedsMax"> {
  return { engine: "library-engine.js", recipe, expect, seedsMax: 500 };
}
