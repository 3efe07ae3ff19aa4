/**
 * Searches for each planted bug, and then for a false accusation of the control.
 * Usage: `node learn/your-raft/dist/test/campaign.js [RUNS-OF-THE-CONTROL] [FIRST-SEED]`.
 */

import process from "node:process";
import { hintsOf } from "../src/story/hints.ts";
import { storyOf, storyText } from "../src/story/story.ts";
import { BUGS, search, shortened } from "./control/bugs.ts";
import { control } from "./control/control.ts";
import { STALLS } from "./control/stalls.ts";

const [runsMax = 20_000, firstSeed = 1] = process.argv.slice(2).map(Number);

const planted = [
  ...Object.entries(BUGS).map(([name, bug]) => ({ name, subject: control(bug) })),
  ...Object.entries(STALLS).map(([name, { subject }]) => ({ name, subject })),
];
const rows = planted.map(({ name, subject }) => {
  const { runs, run } = search(subject, 1000, firstSeed);
  if (run?.verdict !== "failed") {
    process.exitCode = 1;
    return { name, runs, check: "not found" };
  }
  const short = shortened(subject, run);
  const lines = storyText(storyOf(subject, short)).split("\n").length;
  return {
    name,
    runs,
    check: short.failure?.check,
    moves: short.plan.moves.length,
    lines,
    hint: hintsOf(short)[0]?.rule,
  };
});
console.table(rows);

const { runs, run } = search(control(), runsMax, firstSeed);
if (run === undefined) {
  console.log(`The control passes ${runs} runs.`);
} else {
  console.log(
    `The control doesn't pass with seed ${run.plan.seed}: ${run.failure?.text ?? "no verdict"}`,
  );
  process.exitCode = 1;
}
