/** The store of the benchmark `reads`, and how its loads make many calls at once. */

import { scaled } from "../harness/scale.ts";

export const MEMORY_BYTES = 512e6;
export const VALUE_BYTES = 500_000;
/** Below a scale of 0.1, the store is too small for the refusals that the loads expect. */
export const KEYS: number = scaled((4 * MEMORY_BYTES) / VALUE_BYTES);

export const keyAt = (nth: number): string => `k/${String(nth).padStart(4, "0")}`;

export function valueAt(nth: number): Buffer {
  return Buffer.alloc(VALUE_BYTES, keyAt(nth));
}

/**
 * Makes the calls at once, and says how many have succeeded. At least one must, and the others may
 * fail only with an error that matches `allowed`.
 */
export async function atOnce(
  count: number,
  call: (nth: number) => Promise<unknown>,
  allowed?: RegExp,
): Promise<string> {
  const succeeds = (nth: number): Promise<boolean> =>
    call(nth % KEYS).then(
      () => true,
      (error: unknown) => (allowed?.test(String(error)) === true ? false : Promise.reject(error)),
    );
  const endings = await Promise.all(Array.from({ length: count }, (_, nth) => succeeds(nth)));
  if (!endings.includes(true)) throw new Error(`All ${count} calls have failed`);
  return `${endings.filter(Boolean).length} of ${count}`;
}
