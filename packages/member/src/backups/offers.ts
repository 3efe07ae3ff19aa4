/**
 * What the founders tell each other about their backups, and what follows from it (restore-6).
 * Layout: docs/internals/member-calls.md.
 */

import { listed } from "@holdfast/replica";
import { candidatesIn, clustersText, type Holding, type Verified } from "./backup-choice.ts";

/** The answer to the call `backups`. A member without a folder for backups answers `null`. */
export interface Offer {
  readonly number: number;
  readonly holdings: readonly Holding[];
  /** It has the option `backup.restore`. */
  readonly mayRestore: boolean;
  /** It is copying a backup, and may found a cluster with it at any moment. */
  readonly isRestoring: boolean;
  /** The replicas that have asked it after their copy, and so may have a cluster by now. */
  readonly restorers: readonly number[];
}

/** Which founder restores which file, or else why none does, as the predicate of a sentence. */
export type Decision = { readonly by: Offer; readonly backup: Verified } | string;

/** Of equal backups, that of the first offer is taken. `folder` is that of `own`, for people. */
export function decide(offers: readonly Offer[], folder: string, own?: Offer): Decision {
  const able = offers.toSorted((a, b) => Number(b.mayRestore) - Number(a.mayRestore));
  const candidates = candidatesIn(able.flatMap((by) => by.holdings.map((one) => ({ ...one, by }))));
  const [only, another] = candidates;
  if (another !== undefined) {
    return (
      `restores nothing, because the founders have backups of ${clustersText(candidates)}. Which ` +
      "one is this deployment? Move the files of the others out of the folders for backups, or " +
      `stop one member, empty its directory, and run \`${restoreCommand(folder, "ID")}\``
    );
  }
  if (only?.newest === undefined) {
    const which = only === undefined ? `in ${folder}` : `of ${clustersText([only])}`;
    return (
      `restores nothing, because all backups ${which} are damaged: add a sound one, or move them ` +
      "out of the folders for backups to go on without them"
    );
  }
  if (only.by.mayRestore) return { by: only.by, backup: only.newest };
  if (!offers.some(({ mayRestore }) => mayRestore)) {
    const { by, newest, clusterId } = only;
    const command = restoreCommand(by === own ? folder : "BACKUP_DIR", clusterId, by.number);
    return (
      `founds no empty cluster, because ${listed([by.number])} has the backup ${newest.name}: ` +
      `stop that member, empty its directory, and run \`${command}\` there; or set backup.restore ` +
      "(HOLDFAST_BACKUP_RESTORE=true); or move the backups away to start without their data"
    );
  }
  return (
    `restores nothing, because ${listed([only.by.number])} has the newest backup, ` +
    `${only.newest.name}: set backup.restore there too, or copy that file to ${folder}`
  );
}

/** Why no other founder may restore now, because one has begun to (restore-6, restore-10). */
export function restoreInProgress(own: Offer, others: readonly Offer[]): string | undefined {
  const busy = others.find(({ isRestoring }) => isRestoring);
  if (busy !== undefined) return waitsFor(busy.number);
  const all = [own, ...others];
  const missing = all
    .flatMap(({ restorers }) => restorers)
    .find((one) => all.every(({ number }) => number !== one));
  if (missing === undefined) return undefined;
  const remedy = "start it, or restart all replicas to go on without it";
  return `${waitsFor(missing)}, but isn't in DNS any more: ${remedy}`;
}

export function waitsFor(restorer: number): string {
  return `waits for ${listed([restorer])}, which restores a backup`;
}

function restoreCommand(folder: string, cluster: number | string, id?: number): string {
  const flags = `--id ${id ?? "NUMBER"} --cluster ${cluster}`;
  const path = /^[\w./:\\-]+$/.test(folder) ? folder : `'${folder}'`;
  return `holdfast snapshot restore ${path} DATA_DIR ${flags}`;
}

/** The value comes from the network, and may be anything. */
export function isOffer(value: unknown): value is Offer {
  const { number, holdings, mayRestore, isRestoring, restorers } = Object(value);
  const hasFlags = [mayRestore, isRestoring].every((flag) => typeof flag === "boolean");
  const hasNumbers = isCount(number) && Array.isArray(restorers) && restorers.every(isCount);
  return hasNumbers && hasFlags && Array.isArray(holdings) && holdings.every(isHolding);
}

function isHolding(value: unknown): boolean {
  const { clusterId, time, newest } = Object(value);
  const hasIndex = newest === undefined || isCount(newest?.index);
  return isCount(clusterId) && typeof time === "string" && hasIndex;
}

function isCount(value: unknown): boolean {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}
