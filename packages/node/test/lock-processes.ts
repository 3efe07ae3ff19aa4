/** Starts other processes that take a lock. */

import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import type { Readable } from "node:stream";
import { nodeEval, Program } from "@holdfast/testkit";
import { DirectoryInUseError } from "holdfast/replica";

/** Reports that the lock is held, and keeps the process alive. */
const HOLD = `say("held"); setInterval(() => held, 1000);`;

/**
 * Code for another process or thread that takes the lock of `dir` and runs `then`, or prints why it
 * can't.
 */
export function takeLock(dir: string, then: string = HOLD): string {
  return `
    const { lockDirectory } = await import(${JSON.stringify(moduleUrl("disk/directory-lock"))});
    const say = (text) => process.stdout.write(text);
    const held = await lockDirectory(${JSON.stringify(dir)}).catch((error) => say(error.message));
    if (typeof held === "object") { ${then} }`;
}

export function moduleUrl(name: string): string {
  return new URL(`../src/${name}.js`, import.meta.url).href;
}

/** Runs `code` in a new process, started with the command `launcher` if there is one. */
export function start(code: string, launcher: readonly string[] = []): Program {
  return new Program([...launcher, ...nodeEval(code)]);
}

export async function firstOutput(stdout: Readable | null): Promise<string> {
  assert.ok(stdout !== null);
  const [data] = await once(stdout, "data");
  return String(data);
}

/** Starts a process that holds the lock of `dir` until it is killed. */
export async function holder(dir: string, launcher?: readonly string[]): Promise<ChildProcess> {
  const program = start(takeLock(dir), launcher);
  await program.prints(/^held$/);
  return program.child;
}

/** Kills the process itself, not its launcher, which then ends, too. */
export async function kill(child: ChildProcess): Promise<void> {
  assert.equal(child.exitCode, null, "it has ended by itself");
  const exit = once(child, "exit");
  const inner = childrenOf(child.pid);
  if (inner.length === 0) child.kill("SIGKILL");
  for (const pid of inner) process.kill(pid, "SIGKILL");
  await exit;
}

function childrenOf(pid: number | undefined): readonly number[] {
  const path = `/proc/${pid}/task/${pid}/children`;
  return existsSync(path) ? (readFileSync(path, "utf8").match(/\d+/g) ?? []).map(Number) : [];
}

/** Matches an error that says that `dir` is in use and by which process. */
export function inUse(
  dir: string,
  holder = /this process: open it once/,
): (error: unknown) => boolean {
  return (error) => {
    assert.ok(error instanceof DirectoryInUseError, String(error));
    assert.equal(error.dir, dir);
    // Only a socket in the directory says who holds the lock, and Windows has none.
    if (process.platform !== "win32") assert.match(error.message, holder);
    return error.message.includes(dir);
  };
}
