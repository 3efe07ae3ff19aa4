/** From packages/explorer/README.md. */

import { explore, replay, SMALLEST } from "@holdfast/explorer";

const scope = { ...SMALLEST, voters: 3, termMax: 1 };
const { distinct, depth, isExhausted, finding } = explore({ scope });
if (finding !== undefined) {
  console.log(replay({ scope, moves: finding.moves }).story.join("\n"));
}
