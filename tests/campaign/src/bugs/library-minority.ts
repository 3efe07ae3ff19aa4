/** Planted bugs with which one ill member harms the callers on the others. */

import type { PlantedBug } from "./bug.ts";
import { inLibrary } from "./checks.ts";

function bug(
  name: string,
  title: string,
  [file, find, put]: readonly [file: string, find: string, put: string],
  ...checks: readonly string[]
): PlantedBug {
  const changes = [{ file: `${file}.js`, find, put }];
  const cites = ["docs/reference/guarantees.md"];
  const expected = checks.map((check) => `minority: ${check}`);
  return { name, title, cites, changes, ...inLibrary("minority", expected) };
}

export const LIBRARY_MINORITY_BUGS: readonly PlantedBug[] = [
  bug(
    "quota-follows-free-space",
    "A member that starts on a crowded disk lowers the quota of all",
    ["member/space/budget", "const isInMemory =", "bytes = availableBytes; const isInMemory ="],
    "each call succeeds",
    "the quota stays",
  ),
  bug(
    "slow-leader-stays",
    "A leader whose event loop is busy goes on leading",
    ["member/priorities/preferred-leader", "this.#yieldIfSlow(now);", ""],
    "calls are as fast",
  ),
  bug(
    "slow-leader-asks-too-late",
    "A slow leader hands over from a timer, when the last answer is too old for the core",
    ["replica/replica", "this.#parts.driver.awaited = { from, listener };", "listener();"],
    "calls are as fast",
  ),
  bug(
    "full-voter-is-spare",
    "A voter without disk space counts as a spare one",
    ["replica/spare-voters", ".filter(isDurable)", ""],
    "a spare voter may fail",
  ),
  {
    ...bug(
      "slow-member-keeps-others-out",
      "No replica is admitted while one member lags behind",
      ["member/votes/views", "< LAG_MS_MAX", "< SNAPSHOT_MS_MAX"],
      "a new replica joins",
    ),
    engine: "discovery-engine.js",
  },
];
