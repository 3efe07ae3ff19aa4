/** `holdfast recover`: makes a new cluster from what a lost majority has left. */

import { listed } from "@holdfast/replica/internal";
import { openDryDisk } from "holdfast/internal";
import { REVISION_FLAG, revisionFloor, writeNewCluster } from "../directory/new-cluster.ts";
import { describePlan, planRecovery } from "../directory/recovery-plan.ts";
import { openSetAside } from "../directory/set-aside.ts";
import { snapshotIn } from "../directory/snapshot-files.ts";
import { type Survivor, survivorsIn } from "../directory/survivors.ts";
import type { Command } from "../program/command.ts";
import { missing, type Settings, wholeNumber } from "../program/flags.ts";
import { printLine } from "../program/output.ts";

export const recover: Command = {
  call: "holdfast recover",
  summary:
    "After a majority is lost for good: make a new cluster from the directories that are left",
  operands: ["DIR..."],
  flags: [
    { name: "to", value: "DIR", help: "New directory for the first node of the new cluster" },
    { name: "confirm", help: "Write it. Otherwise the command only shows what it would do" },
    { name: "before", value: "INDEX", help: "Drop this entry of the log and all later ones" },
    { name: "lost", help: "Use only the files that were set aside, *.lost" },
    REVISION_FLAG,
  ],
  examples: [
    "holdfast recover data/2 data/3",
    "holdfast recover data/2 data/3 --to data/new --confirm",
    "holdfast recover data/1 data/2 data/3 --before 253",
  ],
  async run(settings, dirs) {
    const to = settings.get("to");
    const isConfirmed = settings.has("confirm");
    if (isConfirmed && to === undefined) throw missing("to");
    const floor = revisionFloor(settings);
    const limits = { min: 2, max: Number.MAX_SAFE_INTEGER };
    const before = settings.has("before") ? wholeNumber(settings, "before", limits) : undefined;
    const found: Survivor[] = [];
    for (const dir of dirs) found.push(...(await survivorsIn(dir, settings.has("lost"))));
    const plan = planRecovery(found, before);
    printLine(`${describePlan(plan)}\n`);
    const [best] = plan.survivors;
    if (to === undefined || !isConfirmed) {
      const command = `${commandOf(settings, dirs)} --to ${to ?? "NEW_DIR"} --confirm`;
      const when = before === undefined ? `If ${listed(plan.lost)} can't come back` : "To do it";
      printLine(`Nothing was written. ${when}:\n  ${command}`);
      return 0;
    }
    const { snapshot, entries, unconfirmed } = plan.state;
    const disk = await (best.isSetAside ? openSetAside : openDryDisk)(best.dir);
    const begin = snapshot && snapshotIn(disk, snapshot);
    await writeNewCluster(to, best.number, { snapshot: begin, entries, unconfirmed, floor });
    printLine("Never start a directory of the old cluster again.");
    return 0;
  },
};

/** With all flags that decide what is written. */
function commandOf(settings: Settings, dirs: readonly string[]): string {
  const numbers = ["before", "revision"].filter((name) => settings.has(name));
  const flags = numbers.map((name) => `--${name} ${settings.get(name)}`);
  if (settings.has("lost")) flags.push("--lost");
  return ["holdfast recover", ...dirs, ...flags].join(" ");
}
