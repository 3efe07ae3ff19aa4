/** From packages/sim/README.md. */

import { explore, replay, SMALLEST } from "@holdfast/sim";

const scope = { ...SMALLEST, voters: 2, termMax: 1 };
const { distinct, depth, isExhausted, finding } = explore({ scope });
if (finding !== undefined) {
  console.log(replay({ scope, moves: finding.moves }).story.join("\n"));
}
console.log(isExhausted, finding);
