/**
 * Why a restored cluster has given way to another one. A member that stops for that reason sends it
 * to the other members of its cluster, and keeps it in the file `gave-way.dat` for its next start.
 */

import { type Disk, listed, OldClusterAliveError, RestoredTwiceError } from "@holdfast/replica";
import { readChecked, writeChecked } from "../basics/checked-file.ts";

/** Whether each side has writes since the two have parted; undefined if that isn't known. */
interface Writes {
  readonly ours: boolean | undefined;
  readonly theirs: boolean | undefined;
}

export type Defeat = Writes &
  (
    | {
        readonly to: "rival";
        readonly number: number;
        /** How many more entries than the rival this cluster has taken from the earlier one. */
        readonly lead?: number;
      }
    | { readonly to: "origin"; readonly clusterId: number; readonly addresses: readonly string[] }
  );

/** `ownAddress` is where the member ran when it gave way. */
export type SavedDefeat = Defeat & { readonly ownAddress?: string };

const NAME = "gave-way";
const FORMAT = 1;

/** Undefined if the file is missing or damaged. The member then relies on asking the others. */
export async function readDefeat(disk: Disk): Promise<SavedDefeat | undefined> {
  const [format, defeat] = (await readChecked(disk, NAME)) ?? [];
  return format === FORMAT && isDefeat(defeat) ? defeat : undefined;
}

export function writeDefeat(disk: Disk, defeat: SavedDefeat): Promise<void> {
  return writeChecked(disk, NAME, [FORMAT, defeat]);
}

/**
 * A rival that is silent may only be restarting, so a defeat by a rival is final. The origin is
 * asked again at each start, because an operator chooses the restored data by stopping the origin.
 */
export function isFinal(defeat: Defeat | undefined): defeat is Defeat & { readonly to: "rival" } {
  return defeat?.to === "rival";
}

/**
 * Says why a start would be refused, if the member has given way. The sentence lacks its subject,
 * so the caller must put the directory's name before it.
 */
export async function describeDefeat(disk: Disk): Promise<string | undefined> {
  const defeat = await readDefeat(disk);
  if (defeat === undefined) return undefined;
  const to = isFinal(defeat)
    ? "another restored cluster, so a start would be refused"
    : "the old cluster, so a start would be refused while that cluster runs";
  return `has given way to ${to}: ${errorOf(defeat).message}`;
}

export function isDefeat(value: unknown): value is Defeat {
  const { to, number, addresses } = Object(value);
  if (to === "rival") return Number.isSafeInteger(number);
  const isList = Array.isArray(addresses) && addresses.every((one) => typeof one === "string");
  return to === "origin" && isList;
}

export function errorOf(defeat: Defeat): Error {
  const mayHaveWrites = defeat.ours !== false;
  if (defeat.to === "origin") {
    const { clusterId, addresses } = defeat;
    return new OldClusterAliveError(clusterId, addresses, mayHaveWrites, newerSide(defeat));
  }
  const winner = listed([defeat.number]);
  const served = mayHaveWrites
    ? `, and this member ${defeat.ours ? "has" : "may have"} served calls too`
    : "";
  return new RestoredTwiceError(
    defeat.number,
    `${newerRestore(defeat.lead, winner)}${served}. Keep a copy of this member's directory, and start it with an ` +
      `empty one, so that it joins ${winner}. To use this cluster's data instead, stop the other ` +
      `cluster, and delete ${NAME}.dat on each member of this one`,
  );
}

/** `lead` is undefined if version 0.10 has found the defeat. */
function newerRestore(lead: number | undefined, winner: string): string {
  if (lead === 0) return "both were restored from the same data";
  if (lead !== undefined && lead < 0) return `${winner} was restored from newer data`;
  return `this member ${lead === undefined ? "may have been" : "was"} restored from newer data than ${winner}`;
}

function newerSide({ ours, theirs }: Writes): string {
  if (ours && theirs) return "Both clusters have newer writes, which the other one lacks";
  if (ours === false && theirs === false) return "Neither cluster has newer writes";
  const has = (side: boolean | undefined): string =>
    `${{ true: "has", false: "has no", undefined: "may have" }[`${side}` as const]} newer writes`;
  return `The restored cluster ${has(ours)}, and the old cluster ${has(theirs)}`;
}
