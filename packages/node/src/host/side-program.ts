/**
 * Tells a worker of the service from a script beside it. A script may import the service's
 * schedules and end a moment later, so a run that the host left to it would be cut short.
 */

import { relative } from "node:path";

/** The entry file of this process. */
export const PROGRAM: string = entryFile();

/** Another program than the host's counts as a service once it has lived this long. */
const SERVICE_MS = 30_000;

/** Whether a worker that has called `share` this long ago will probably outlast a run. */
export function isService(hostsProgram: string | undefined, ageMs: number): boolean {
  return hostsProgram === PROGRAM || ageMs >= SERVICE_MS;
}

/** The path is relative, because each release of a program may have its own folder. */
function entryFile(): string {
  const [, file = ""] = process.argv;
  try {
    return relative(process.cwd(), file);
  } catch {
    // The working directory has been deleted.
    return file;
  }
}
