/**
 * Versions of the formats that nodes share: packets, entries and snapshots. During an upgrade the
 * members run different releases, so a new form is used only once all of them can read it.
 */

/** The versions that a release can read. */
export interface Formats {
  readonly oldest: number;
  readonly newest: number;
}

/**
 * The versions that this release can read. 2 has the ledger, 3 dates, and 4 packs. 5 has the digest
 * of a store by the checksums of its values, and transfers that announce their packs. 6 has
 * transactions with TTLs in ms.
 */
export const FORMATS: Formats = { oldest: 1, newest: 6 };

/** From this version on, a peer stores the packs of a snapshot as they arrive (packs-7). */
export const ANNOUNCED_PACKS_FORMAT = 5;

/** Whether two releases have a version in common. */
export function isCompatible(one: Formats, other: Formats): boolean {
  return one.oldest <= other.newest && other.oldest <= one.newest;
}

/**
 * The newest version that this node and another one can read. A member that hasn't said what it
 * can read is undefined; it may run the oldest release that fits this one.
 */
export function lowestFormat(own: Formats, other: Formats | undefined): number {
  return Math.min(own.newest, other?.newest ?? own.oldest);
}
