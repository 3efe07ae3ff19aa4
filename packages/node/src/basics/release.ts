/**
 * The release of Holdfast that this code belongs to. Each hello names it, so that a later release
 * can refuse exactly what it no longer serves. The hellos of 0.10 and earlier name none.
 */

export type ReleaseNumber = readonly [major: number, minor: number];

export const RELEASE: ReleaseNumber = [0, 12];

/** Whether this release works beside a process of that one, which is undefined if it names none. */
export function isServed(release: ReleaseNumber | undefined): boolean {
  return release !== undefined && !isBefore(release, [0, 11]);
}

export function isBefore(one: ReleaseNumber, other: ReleaseNumber): boolean {
  return (one[0] - other[0] || one[1] - other[1]) < 0;
}
