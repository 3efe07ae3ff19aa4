/** Provokes each error of campaigns, and tells them apart by their codes. */

import { bugsCommand, guarded, PlantError, PlatformError, UnknownBugError } from "@holdfast/campaign";

const options = { names: ["no-such-bug"], ranges: 1, from: 1, workers: 1 };
await bugsCommand(options, () => {}).catch((error) => {
  console.log(error instanceof UnknownBugError, error.code);
});

console.log(new PlantError("moved", { file: "raft/log.js", find: "gone", put: "" }, 0).code);

const result = await guarded(async () => Date.now());
console.log("error" in result && result.error instanceof PlatformError && result.error.code, result.intrusion?.name);
