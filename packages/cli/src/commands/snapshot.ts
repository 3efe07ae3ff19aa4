/**
 * `holdfast snapshot`: shows and checks snapshots. Installed ones never change, so the node may be
 * running.
 */

import type { ExaminedSnapshots } from "@holdfast/replica";
import { readSnapshots } from "../directory/snapshot-files.ts";
import { membersText } from "../directory/store-report.ts";
import { EXIT_FAILED, lineOf } from "../program/cli-error.ts";
import type { Command } from "../program/command.ts";
import { bytesText, printError, printLine, table } from "../program/output.ts";

export const snapshotInspect: Command = {
  call: "holdfast snapshot inspect",
  summary: "Show the snapshots in the directory of a member, or one snapshot file",
  operands: ["DIR_OR_FILE"],
  flags: [],
  examples: ["holdfast snapshot inspect data/1", "holdfast snapshot inspect monday.snap"],
  async run(_settings, [path = ""]) {
    const found = await readSnapshots(path);
    if (found.stored.length > 0) {
      const rows = found.stored.map(({ name, bytes, meta, clusterId }) => [
        name,
        bytesText(bytes),
        String(meta.index),
        String(meta.term),
        String(clusterId),
        membersText(meta.members),
      ]);
      printLine(table(["file", "size", "up to entry", "term", "cluster", "members"], rows));
    }
    return reportDamage(found);
  },
};

export const snapshotVerify: Command = {
  call: "holdfast snapshot verify",
  summary: "Read every byte of snapshots; fails if one is damaged",
  operands: ["DIR_OR_FILE"],
  flags: [],
  examples: ["holdfast snapshot verify data/1", "holdfast snapshot verify monday.snap"],
  async run(_settings, [path = ""]) {
    const found = await readSnapshots(path);
    for (const { name, meta } of found.stored.filter(({ patched }) => patched === undefined)) {
      printLine(`${name} is in good order: the state after entry ${meta.index}`);
    }
    return reportDamage(found);
  },
};

/** Prints why snapshots can't be used. Returns the exit code. */
function reportDamage({ stored, damaged }: ExaminedSnapshots): number {
  for (const { name, error } of damaged) {
    // The damage may be in a pack that several share.
    const line = lineOf(error);
    if (stored.some((usable) => usable.name === name)) {
      printError(`${name} can still be used, because nothing that it needs is lost: ${line}`);
    } else printError(line.includes(name) ? line : `${name} can't be used: ${line}`);
  }
  return damaged.length > 0 ? EXIT_FAILED : 0;
}
