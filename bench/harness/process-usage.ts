/** What another process has used, from Linux's `/proc`. */

import { readFileSync } from "node:fs";

/** CPU time since its start. */
export function usedUs(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1]?.split(" ") ?? [];
  // In ticks of 10 ms: in user mode, and in the kernel.
  return 10_000 * (Number(fields[11]) + Number(fields[12]));
}

export function residentBytes(pid: number): number {
  return 1024 * fieldOf(pid, "status", "VmRSS");
}

/** Resident memory without mapped files, which the kernel can drop. */
export function anonymousBytes(pid: number): number {
  return 1024 * fieldOf(pid, "status", "RssAnon");
}

/** What it has passed to system calls that write, since its start. */
export function passedBytes(pid: number): number {
  return fieldOf(pid, "io", "wchar");
}

/** What it has got from system calls that read, since its start. */
export function readBytes(pid: number): number {
  return fieldOf(pid, "io", "rchar");
}

function fieldOf(pid: number, file: string, name: string): number {
  const text = readFileSync(`/proc/${pid}/${file}`, "utf8");
  return Number(new RegExp(`^${name}:\\s+(\\d+)`, "m").exec(text)?.[1]);
}
