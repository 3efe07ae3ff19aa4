/** Scripts that pass no input. cron gives them an empty pipe, and `execFile` a silent socket. */

import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { type At, machine, open } from "holdfast";

type Shop = { orders: string[]; changedAt: number };
type Command = (state: Shop, input: undefined, at: At) => unknown;

function audited(command: Command): Command {
  return (state, input, at) => {
    state.changedAt = at.date;
    return command(state, input, at);
  };
}

const shop = machine({
  state: (): Shop => ({ orders: ["ann", "bob"], changedAt: 0 }),
  commands: {
    prune: (_state, days: number = 30) => days,
    reset: audited((state) => state.orders.splice(0).length),
  },
  queries: {
    orders: ({ orders }, name?: string) => orders.filter((one) => !name || one === name),
  },
});

const member = await open({ dir: "shop", machine: shop });
await member.do.prune(1);
const cli = fileURLToPath(import.meta.resolve("@holdfast/cli/main"));
const call = `"${process.execPath}" "${cli}" "$@" --json --members ${member.status().address}`;
for (const script of [
  "true | holdfast ask orders",
  "true | holdfast do prune",
  "(echo a; echo b) | while read line; do echo $line; holdfast do prune; holdfast ask orders; done",
  "true | holdfast do reset",
  "holdfast do reset",
]) {
  const { stdout } = await promisify(execFile)("sh", ["-ec", `holdfast() { ${call}; }; ${script}`]);
  console.log(`$ ${script}\n${stdout.trim()}`);
}
await member.close();
