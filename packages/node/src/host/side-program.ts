/**
 * Tells a worker of the service from a script beside it. A script may import the service's
 * schedules and end a moment later, so a run that the host left to it would be cut short.
 */

import { createHash } from "node:crypto";
import { basename, relative } from "node:path";

/** The file that Node has started. Release 0.9 compares it, so it ignores pm2. */
export const PROGRAM: string = relativePath(process.argv[1] ?? "");

/** Identifies the entry file and the arguments of this process. */
export const COMMAND: string = commandOf(process.argv, process.env["pm_exec_path"]);

/** Another program than the host's counts as a service once it has lived this long. */
const SERVICE_MS = 30_000;

/**
 * Whether a worker that has called `share` this long ago takes the runs of a schedule with a raised
 * TTL, although its command differs from the host's.
 */
export function isService(hostsProgram: string | undefined, ageMs: number): boolean {
  return hostsProgram === PROGRAM || ageMs >= SERVICE_MS;
}

/**
 * pm2 starts every program in a file of its own, and names the real one in `pm_exec_path`. A script
 * that a worker spawns inherits that variable, so any other file counts too. The result is a hash,
 * because arguments may be long or secret.
 */
export function commandOf([, file = "", ...args]: readonly string[], pm2File?: string): string {
  const isOfPm2 = pm2File !== undefined && basename(file).startsWith("ProcessContainer");
  const files = [isOfPm2 ? pm2File : file, pm2File ?? file].map(relativePath);
  return createHash("sha256")
    .update(JSON.stringify([files, args]))
    .digest("base64url");
}

/** The path is relative, because each release of a program may have its own folder. */
function relativePath(file: string): string {
  try {
    return relative(process.cwd(), file);
  } catch {
    // The working directory has been deleted.
    return file;
  }
}
