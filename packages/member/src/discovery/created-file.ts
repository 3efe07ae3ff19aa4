/**
 * The file `created.dat`: when a replica that has drawn its number first started. Such a number
 * says nothing about which replicas a platform keeps, but their age does (votes-12). The date only
 * orders candidates for a vote, so a wrong clock or a lost file can't harm the data.
 */

import { DiskError, type Replica } from "@holdfast/replica";
import { readChecked, writeChecked } from "../basics/checked-file.ts";

const NAME = "created";
const FORMAT = 1;

/** In ms since 1970. A directory that has data but no date, as from version 0.5, has 0. */
export async function creationDateOf(replica: Replica<unknown>, date: number): Promise<number> {
  const isNew = replica.status().clusterId === 0;
  try {
    const [format, stored] = (await readChecked(replica.disk, NAME)) ?? [];
    if (format === FORMAT && typeof stored === "number") return stored;
    if (isNew) await writeChecked(replica.disk, NAME, [FORMAT, date]);
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
  }
  return isNew ? date : 0;
}
