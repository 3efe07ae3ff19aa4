/**
 * Loaded into a server with `node --import`. From SIGUSR2 on, it takes the place of an application
 * that does a long step of work in each turn of the event loop.
 */

const STEP_MS = 200;

function work(): void {
  for (const end = performance.now() + STEP_MS; performance.now() < end; );
  setImmediate(work);
}

process.once("SIGUSR2", work);
