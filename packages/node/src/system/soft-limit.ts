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

/**
 * The part of `ulimit -d` that V8 has reserved for compiled code, and that data therefore can't
 * use: 512 MiB in Node 26, and nothing in Node 20. Call this only on Linux.
 */
export function reservedCodeBytes(): number {
  const ranges = readFileSync("/proc/self/maps", "latin1").matchAll(/^(\w+)-(\w+) rwxp/gm);
  let bytes = 0;
  for (const [, from, to] of ranges) bytes += Number(`0x${to}`) - Number(`0x${from}`);
  // Single pages come and go, which shouldn't change the defaults of a member.
  return Math.round(bytes / 2 ** 26) * 2 ** 26;
}
