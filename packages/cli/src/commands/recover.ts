/** `holdfast recover`: makes a new cluster from what a lost majority has left. */

import { listed } from "@holdfast/replica";
import { REVISION_FLAG, revisionFloor, writeNewCluster } from "../directory/new-cluster.ts";
import { describePlan, planRecovery } from "../directory/recovery-plan.ts";
import { dropsData } from "../directory/salvage-report.ts";
import { type Survivor, survivorsIn } from "../directory/survivors.ts";
import { CliError } from "../program/cli-error.ts";
import type { Command } from "../program/command.ts";
import { missing, type Settings, wholeNumber } from "../program/flags.ts";
import { printLine } from "../program/output.ts";

export const recover: Command = {
  call: "holdfast recover",
  summary:
    "After a majority is lost for good: make a new cluster from the directories that are left",
  operands: ["DIR..."],
  flags: [
    { name: "to", value: "DIR", help: "New directory for the first member of the new cluster" },
    { name: "confirm", help: "Write it. Otherwise the command only shows what it would do" },
    { name: "before", value: "INDEX", help: "Drop this entry of the log and all later ones" },
    { name: "lost", help: "Use only the files that were set aside, *.lost" },
    { name: "drop-damaged", help: "Go on without the damaged keys that no other file has" },
    { name: "repair-bits", help: "Trust a checksum that tells which single bit has flipped" },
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
    const [isOnlySetAside, repairsBits] = [settings.has("lost"), settings.has("repair-bits")];
    for (const dir of dirs)
      found.push(...(await survivorsIn(dir, { isOnlySetAside, repairsBits })));
    const plan = await planRecovery(found, { before, repairsBits });
    printLine(`${describePlan(plan)}\n`);
    const lacksConsent = dropsData(plan.salvaged?.loss) && !settings.has("drop-damaged");
    const flags = `${lacksConsent ? "--drop-damaged " : ""}--to ${to ?? "NEW_DIR"} --confirm`;
    const command = `${commandOf(settings, dirs)} ${flags}`;
    if (to === undefined || !isConfirmed) {
      const hasAll = plan.lost.every((id) => found.some(({ nodeId }) => nodeId === id));
      const isChosen = before !== undefined || plan.salvaged !== undefined || hasAll;
      const when = isChosen ? "To do it" : `If ${listed(plan.lost)} can't come back`;
      printLine(`Nothing was written. ${when}:\n  ${command}`);
      return 0;
    }
    if (lacksConsent) {
      throw new CliError(
        "Nothing was written, because data would be lost. Name the directories of other members " +
          `too, or accept the loss: ${command}`,
      );
    }
    const [{ number, clusterId }] = plan.survivors;
    await writeNewCluster(to, number, { ...plan.state, floor }, { clusterId, isRecovered: true });
    printLine("Never start a directory of the old cluster again.");
    return 0;
  },
};

/** With all flags that decide what is written. */
function commandOf(settings: Settings, dirs: readonly string[]): string {
  const numbers = ["before", "revision"].filter((name) => settings.has(name));
  const switches = ["lost", "repair-bits", "drop-damaged"].filter((name) => settings.has(name));
  const flags = [
    ...numbers.map((name) => `--${name} ${settings.get(name)}`),
    ...switches.map((name) => `--${name}`),
  ];
  return ["holdfast recover", ...dirs, ...flags].join(" ");
}
