/** What `holdfast recover` says about a state that it has put together from damaged snapshots. */

import { join } from "node:path";
import type { Loss, Salvaged } from "@holdfast/node";
import { printable } from "../program/output.ts";
import type { Survivor } from "./survivors.ts";

/** More entries than these are only counted. */
const ENTRIES_SHOWN = 20;
const KEY_BYTES_SHOWN = 4096;

const GUESS =
  "Other damage passes for one bit about once in 500 times per MiB, and would then be kept";

/** Whether the operator has to agree. History may go without that, as at any compaction. */
export function dropsData(loss: Loss | undefined): boolean {
  return loss !== undefined && loss.keys.length + loss.rows + loss.doubtful.length > 0;
}

export function describeSalvage(salvaged: Salvaged<Survivor>, repairsBits: boolean): string[] {
  const { base, loss, hasFlippedBits } = salvaged;
  if (base === undefined) return ["The state comes from the logs, which have every entry."];
  const file = join(base.source.dir, base.name) + (base.source.isSetAside ? ".lost" : "");
  const lines = [
    `The state comes from ${file}, with what the other files have of its damaged parts.`,
  ];
  if (hasFlippedBits && repairsBits) lines.push(`Flipped bits were repaired. ${GUESS}.`);
  if (!dropsData(loss)) lines.push("Every key is saved.");
  if (loss !== undefined) lines.push(...describeLoss(loss));
  if (hasFlippedBits && !repairsBits && dropsData(loss)) {
    lines.push(
      `The checksums point to single flipped bits, which --repair-bits repairs. ${GUESS}.`,
    );
  }
  return lines;
}

function describeLoss({ keys, rows, holes, doubtful, compactedTo }: Loss): string[] {
  const lines: string[] = [];
  if (keys.length > 0) {
    lines.push("These keys are damaged, and no other file has them. They will be dropped:");
    for (const key of keys) lines.push(`  ${printable(key, KEY_BYTES_SHOWN)}`);
  }
  if (rows > 0) {
    lines.push(
      `${rows === 1 ? "1 version of a key is" : `${rows} versions of keys are`} in rows that can't ` +
        "be read. Only legible keys can be named, so others may be missing too.",
    );
  }
  for (const { from, to } of holes) {
    lines.push(
      `A key that was put or deleted in revisions ${from} to ${to} may be back with the value ` +
        "that it had before.",
    );
  }
  if (doubtful.length > 0) {
    const more = doubtful.length > ENTRIES_SHOWN ? `, ... (${doubtful.length} in all)` : "";
    lines.push(
      "These entries of the log depend on what is lost, and may now have another effect " +
        `(holdfast wal dump shows them): ${doubtful.slice(0, ENTRIES_SHOWN).join(", ")}${more}`,
    );
  }
  if (compactedTo !== undefined) {
    lines.push(`The history lacks a version, and is compacted up to revision ${compactedTo}.`);
  }
  return lines;
}
