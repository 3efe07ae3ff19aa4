/**
 * Rare but legal paths of production code that only a simulation takes. In production `maybe`
 * is undefined, so each point costs one comparison and no call.
 */

/** How long the simulated delays last: after an entry, and at a whole snapshot. In milliseconds. */
export const ENTRY_DELAY_MS = 100;
export const SNAPSHOT_DELAY_MS = 500;

/**
 * Whether to take the rare path called `point`, a constant text. In a simulation the seed decides.
 */
export let maybe: ((point: string) => boolean) | undefined;

/** Sets the function that decides, or removes it with `undefined`. For the simulator only. */
export function decideMaybe(next: ((point: string) => boolean) | undefined): void {
  maybe = next;
}
