/** The program behind `npm run pin` and `upgrade`. The first argument selects the command. */

import { runCommand, runProgram, UsageError } from "@holdfast/cli/internal";
import { pin } from "./pin/pin.ts";
import { upgrade } from "./upgrade/upgrade.ts";

const [name, ...argv] = process.argv.slice(2);
const command = [pin, upgrade].find(({ call }) => call === `npm run ${name} --`);
await runProgram(command?.call ?? "compatibility", async () => {
  if (command === undefined) throw new UsageError("The first argument must be pin or upgrade");
  return await runCommand(command, argv);
});
