/** The limits that `ulimit` has set for this process. */

import { readFileSync } from "node:fs";

/** A limit of `ulimit`, by its name in Linux. Undefined if it is unlimited or unknown. */
export function softLimit(name: "data size" | "open files"): number | undefined {
  try {
    const limits = readFileSync("/proc/self/limits", "utf8");
    const digits = new RegExp(`^Max ${name} +(\\d+)`, "m").exec(limits)?.[1];
    return digits === undefined ? undefined : Number(digits);
  } catch {
    // Only Linux has the file.
    return undefined;
  }
}
