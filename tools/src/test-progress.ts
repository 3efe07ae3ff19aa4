/**
 * Finds tests that hang. Each process notes in a file which test it has begun. Node's timeouts are
 * for whole processes, and its events don't leave a process while that computes.
 */

import { openSync, readdirSync, readFileSync, writeSync } from "node:fs";
import path from "node:path";
import process from "node:process";
import { isMainThread } from "node:worker_threads";

/** The variable that names the folder of the notes. */
export const PROGRESS_DIR = "HOLDFAST_TEST_PROGRESS";
/** The variable with the id of the process whose children run tests. Theirs take no notes. */
export const RUNNER_PID = "HOLDFAST_TEST_RUNNER";

const LOOKS_PER_LIMIT = 10;
/** Node runs the test of this name when all others have ended. */
const ROOT = "<root>";
const LINGER_MS = 120_000;
/** Tests may replace the global functions. */
const { setTimeout, clearTimeout } = globalThis;

/** Returns a function that notes the start of a test. It does nothing in other processes. */
export function progressNotes(): (test: string) => void {
  const dir = process.env[PROGRESS_DIR];
  const isWatched = isMainThread && process.env[RUNNER_PID] === `${process.ppid}`;
  if (dir === undefined || !isWatched) return () => undefined;
  const file = openSync(path.join(dir, `${process.pid}`), "w");
  const program = path.basename(process.argv[1] ?? "");
  let notes = 0;
  const note = (place: string): void => void writeSync(file, `${notes++} ${place}\n`, 0);
  note(program);
  process.once("exit", () => writeSync(file, "\n", 0));
  let lingering: NodeJS.Timeout | undefined;
  return (test) => {
    note(`${program}, at ${JSON.stringify(test)}`);
    clearTimeout(lingering);
    if (test === ROOT) lingering = setTimeout(endLingering, LINGER_MS).unref();
  };
}

/** A hang would end the whole run, and hide the failed test that has left something open. */
function endLingering(): void {
  console.error(`All tests have ended, but not: ${process.getActiveResourcesInfo().join(", ")}`);
  process.exit(1);
}

/** Calls `onHang` if a process has noted nothing for `hangMs`. Returns a function that stops it. */
export function watchProgress(
  dir: string,
  hangMs: number,
  onHang: (place: string) => void,
): () => void {
  // Counts looks, not time: a machine that was suspended has no test that hangs.
  const seen = new Map<string, { readonly note: string; readonly looks: number }>();
  const timer = setInterval(() => {
    for (const pid of readdirSync(dir)) {
      const [note = ""] = readFileSync(path.join(dir, pid), "utf8").split("\n");
      const before = seen.get(pid);
      const looks = before?.note === note ? before.looks + 1 : 0;
      seen.set(pid, { note, looks });
      if (note === "" || looks !== LOOKS_PER_LIMIT || !isAlive(Number(pid))) continue;
      onHang(note.replace(/^\d+ /, ""));
    }
  }, hangMs / LOOKS_PER_LIMIT);
  return () => clearInterval(timer);
}

/** A process that was killed couldn't take back its last note. */
function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}
