/** Identifies a directory under one start of one kernel. */

import { execFileSync } from "node:child_process";
import { createHash, randomInt } from "node:crypto";
import { readFileSync, realpathSync, statSync } from "node:fs";

/** Differs on another machine, after a reboot, in a copy, and under another `path`. */
export function placeOf(dir: string, boot: string, path: string = realpathSync(dir)): string {
  const { dev, ino } = statSync(dir, { bigint: true });
  const place = `${boot} ${dev} ${ino} ${path}`;
  return createHash("sha256").update(place).digest("hex").slice(0, 32);
}

/** Random for each start of a kernel. Throws if there is none. */
export function bootId(): string {
  const id =
    process.platform === "darwin"
      ? execFileSync("/usr/sbin/sysctl", ["-n", "kern.bootsessionuuid"], { stdio: "pipe" })
      : readFileSync("/proc/sys/kernel/random/boot_id");
  // A container may mask the file with an empty one.
  if (id.length < 32) throw new Error("The system has no boot id");
  return id.toString();
}

/** See `Disk.boot`. Without a boot id, any start may follow a power failure. */
export function bootNumber(): number {
  try {
    return createHash("sha256").update(bootId()).digest().readUInt32LE() || 1;
  } catch {
    return randomInt(1, 2 ** 32);
  }
}
