/** Runs long work that is written as a generator, which yields wherever it may be interrupted. */

/** Takes all steps at once. */
export function atOnce<T>(steps: Generator<void, T>): T {
  for (let step = steps.next(); ; step = steps.next()) if (step.done) return step.value;
}

/** Calls `pause` after each step. Gives up, with undefined, if that resolves with false. */
export async function inTurns<T>(
  steps: Generator<void, T>,
  pause: () => Promise<boolean>,
): Promise<T | undefined> {
  for (let step = steps.next(); ; step = steps.next()) {
    if (step.done) return step.value;
    if (!(await pause())) return undefined;
  }
}
