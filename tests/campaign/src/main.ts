/**
 * The program behind `npm run sim`, `explore`, `netns`, `etcd` and `soak`. The first argument
 * selects the command.
 */

import { runCommand, runProgram, UsageError } from "@holdfast/cli";
import { etcd } from "./program/etcd.ts";
import { explore } from "./program/explore.ts";
import { netns } from "./program/netns.ts";
import { sim } from "./program/sim.ts";
import { soak } from "./program/soak.ts";

const [name, ...argv] = process.argv.slice(2);
const command = [sim, explore, netns, etcd, soak].find(({ call }) => call === `npm run ${name} --`);
await runProgram(command?.call ?? "campaign", async () => {
  if (command === undefined)
    throw new UsageError("The first argument must be sim, explore, netns, etcd or soak");
  return await runCommand(command, argv);
});
