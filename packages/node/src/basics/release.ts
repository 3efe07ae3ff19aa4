/**
 * The release of Holdfast that this code belongs to. Each hello names it, so that a later release
 * can refuse exactly what it no longer serves. The hellos of 0.10 and earlier name none.
 */

export const RELEASE: readonly [major: number, minor: number] = [0, 11];
