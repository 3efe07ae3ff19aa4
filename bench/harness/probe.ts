/** Measures a repeated operation. */

/** Repeats `once` for `durationMs` and returns the time of each call, in ms. */
export async function probe(durationMs: number, once: () => Promise<void>): Promise<number[]> {
  const took: number[] = [];
  const until = performance.now() + durationMs;
  for (let now = performance.now(); now < until; ) {
    await once();
    const after = performance.now();
    took.push(after - now);
    now = after;
  }
  return took;
}
