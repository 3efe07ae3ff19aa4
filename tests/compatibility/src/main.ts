/** The program behind `npm run pin`, `upgrade`, `consumers` and `release`. */

import { runCommand, runProgram, UsageError } from "@holdfast/cli";
import { consumers } from "./consumers/consumers.ts";
import { pin } from "./pin/pin.ts";
import { release } from "./release/release.ts";
import { upgrade } from "./upgrade/upgrade.ts";

const [name, ...argv] = process.argv.slice(2);
const command = [pin, upgrade, consumers, release].find(
  ({ call }) => call === `npm run ${name} --`,
);
await runProgram(command?.call ?? "compatibility", async () => {
  if (command === undefined)
    throw new UsageError("The first argument must be pin, upgrade, consumers or release");
  return await runCommand(command, argv);
});
