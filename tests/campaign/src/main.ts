/**
 * The program behind `npm run sim`, `explore`, `netns` and `etcd`. The first argument selects the
 * command.
 */

import { runCommand, runProgram, UsageError } from "@holdfast/cli/internal";
import { etcd } from "./program/etcd.ts";
import { explore } from "./program/explore.ts";
import { netns } from "./program/netns.ts";
import { sim } from "./program/sim.ts";

const [name, ...argv] = process.argv.slice(2);
const command = [sim, explore, netns, etcd].find(({ call }) => call === `npm run ${name} --`);
await runProgram(command?.call ?? "campaign", async () => {
  if (command === undefined)
    throw new UsageError("The first argument must be sim, explore, netns or etcd");
  return await runCommand(command, argv);
});
