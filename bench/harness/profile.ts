/** Where processes of Node spend their CPU time, sampled with Linux's `perf`. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";

/** With these, Node writes the addresses of its functions to `mapOf(pid)`. */
export const PROFILE_FLAGS: readonly string[] = [
  "--perf-basic-prof",
  "--interpreted-frames-native-stack",
  "--logfile=/dev/null",
  "--no-logfile-per-isolate",
];

/** The parts besides our packages. The other threads mostly compile and collect garbage. */
const [KERNEL, NODE, THREADS] = ["kernel", "Node.js", "other threads"];

/** V8 aligns code to this many bytes. */
const CODE_ALIGNMENT = 32;
const KERNEL_ADDRESSES_FROM = 2 ** 63;

/** Resolves with each part's share of the samples that were taken while `work` ran. */
export async function profile(
  pids: readonly number[],
  dir: string,
  work: () => Promise<void>,
): Promise<ReadonlyMap<string, number>> {
  const file = join(dir, "perf.data");
  const flags = ["-q", "-e", "cpu-clock", "-F", "2500", "-g", "-o", file, "-p", pids.join()];
  const perf = spawn("perf", ["record", ...flags], { stdio: ["ignore", "ignore", "inherit"] });
  await once(perf, "spawn").catch(() => {
    throw new Error("Can't run perf: install it with apt-get install linux-perf");
  });
  const ended = once(perf, "exit");
  await work().finally(() => perf.kill("SIGINT"));
  await ended;
  const code = new Map(pids.map((pid) => [pid, codeOf(pid)]));
  const counts = new Map<string, number>();
  let total = 0;
  for await (const [pid = 0, thread, ...stack] of samplesIn(file)) {
    const part = partOf(stack, pid === thread ? code.get(pid) : undefined);
    counts.set(part, (counts.get(part) ?? 0) + 1);
    total++;
  }
  if (total === 0) throw new Error("perf has taken no samples: run it as root");
  return new Map(Array.from(counts, ([part, count]) => [part, count / total]));
}

/** Call this after the processes have ended. */
export function removeMaps(pids: readonly number[]): void {
  for (const pid of pids) rmSync(mapOf(pid), { force: true });
}

/** Native code counts for the function that has called it. Only the main thread has `code`. */
function partOf(stack: readonly number[], code: ReadonlyMap<number, string> | undefined): string {
  if ((stack[0] ?? 0) >= KERNEL_ADDRESSES_FROM) return KERNEL;
  if (code === undefined) return THREADS;
  return stack.map((address) => code.get(blockOf(address))).find(Boolean) ?? NODE;
}

/** The package of each block of code. Not left to `perf`, which misses that V8 reuses addresses. */
function codeOf(pid: number): ReadonlyMap<number, string> {
  const code = new Map<number, string>();
  const functions = readFileSync(mapOf(pid), "utf8").matchAll(/^(\w+) (\w+) JS:(.*)$/gm);
  for (const [, address, size, name = ""] of functions) {
    const part = /\/packages\/(\w+)\/dist\//.exec(name)?.[1] ?? NODE;
    const [start, end] = [hex(address), hex(address) + hex(size)];
    for (let at = start; at < end; at += CODE_ALIGNMENT) code.set(blockOf(at), part);
  }
  return code;
}

/** Yields the process, the thread, and the addresses on its stack, innermost first. */
async function* samplesIn(file: string): AsyncGenerator<readonly number[]> {
  const perf = spawn("perf", ["script", "-i", file, "-F", "pid,tid,ip"], {
    stdio: ["ignore", "pipe", "ignore"],
  });
  let sample: number[] = [];
  for await (const line of createInterface(perf.stdout)) {
    if (line.includes("/")) sample = line.split("/").map(Number);
    else if (line === "") yield sample;
    else sample.push(hex(line));
  }
}

function mapOf(pid: number): string {
  return `/tmp/perf-${pid}.map`;
}

function blockOf(address: number): number {
  return Math.floor(address / CODE_ALIGNMENT);
}

function hex(digits = ""): number {
  return Number.parseInt(digits, 16);
}
