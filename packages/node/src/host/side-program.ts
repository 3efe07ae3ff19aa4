/**
 * Tells a worker of the service from a script beside it. A script may import the service's
 * schedules and end a moment later, so a run that the host left to it would be cut short.
 */

import { createHash } from "node:crypto";
import { basename } from "node:path";

/** Identifies the entry file and the arguments of this process. */
export const COMMAND: string = commandOf(process.argv, process.env["pm_exec_path"]);

/**
 * Returns a hash of the entry file and the arguments, which may be long or secret. The file's path
 * stays absolute, as two packages may each start an `index.js` in their own working directory.
 *
 * pm2 starts every program through a wrapper, and names the entry file in `pm_exec_path`. A script
 * that a worker spawns inherits that variable, so the variable replaces only the wrapper's path.
 */
export function commandOf([, file = "", ...args]: readonly string[], pm2File?: string): string {
  const isOfPm2 = pm2File !== undefined && basename(file).startsWith("ProcessContainer");
  const files = [isOfPm2 ? pm2File : file, pm2File ?? file];
  return createHash("sha256")
    .update(JSON.stringify([files, args]))
    .digest("base64url");
}
