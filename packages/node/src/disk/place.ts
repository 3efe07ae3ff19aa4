/** Identifies a directory under one start of one kernel. */

import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { readFileSync, realpathSync, statSync } from "node:fs";

/** Differs on another machine, after a reboot, in a copy, and after a move. */
export function placeOf(dir: string, boot: string): string {
  const { dev, ino } = statSync(dir, { bigint: true });
  const place = `${boot} ${dev} ${ino} ${realpathSync(dir)}`;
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
