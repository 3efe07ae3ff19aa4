/**
 * Tells a worker of the service from a script beside it. A script may import the service's
 * schedules and end a moment later, so a run that the host left to it would be cut short.
 */

import { basename } from "node:path";

/** The entry file of this process. Its folder may differ between two releases of one program. */
export const PROGRAM: string = basename(process.argv[1] ?? "");

/** Another program than the host's counts as a service once it has lived this long. */
const SERVICE_MS = 30_000;

/** Whether a worker that has called `share` this long ago will probably outlast a run. */
export function isService(hostsProgram: string | undefined, ageMs: number): boolean {
  return hostsProgram === PROGRAM || ageMs >= SERVICE_MS;
}
