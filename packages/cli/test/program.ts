/** Runs the real `holdfast` program as a child process. */

import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { randomInt } from "node:crypto";
import type { TestContext } from "node:test";
import { CLI, eventually, WAIT_MAX_MS } from "@holdfast/testkit";
import { canListen } from "../src/program/addresses.ts";

/** A single server may lead before its HTTP port is open, or after. */
export const READY: RegExp = /^(?=.*leads term)(?=.*listens for)/s;

export interface Exit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

export interface ProgramOptions {
  /** Limit of open files. */
  readonly filesMax?: number;
  /** Program to run instead of `holdfast`. */
  readonly main?: string;
}

const started = new WeakMap<TestContext, readonly Running[]>();
/** Ports that tests of this process may still use, even if nothing listens there now. */
const given = new Set<number>();

/** Kills a program at the end of the test if it still runs. */
export function killAfter(t: TestContext, program: Running): void {
  started.set(t, [...(started.get(t) ?? []), program]);
  t.after(() => program.kill("SIGKILL"));
}

/** Kills the programs of a test that still run. */
export async function killPrograms(t: TestContext): Promise<void> {
  await Promise.all((started.get(t) ?? []).map((program) => program.kill("SIGKILL")));
}

/** A command that runs in the background: a {@link Program}, or one in this process. */
export type Running = Pick<Program, "exited" | "hasExited" | "stdout" | "stderr" | "kill">;

export class Program {
  readonly #child: ChildProcess;
  readonly exited: Promise<Exit>;
  stdout = "";
  stderr = "";
  hasExited = false;

  /** Starts the program. It is killed at the end of the test if it still runs. */
  constructor(t: TestContext, args: readonly string[], cwd?: string, more: ProgramOptions = {}) {
    const { filesMax, main = CLI } = more;
    const command = [process.execPath, main, ...args];
    const limit = filesMax === undefined ? "" : `ulimit -n ${filesMax};`;
    this.#child = spawn("sh", ["-c", `${limit} exec "$@"`, "sh", ...command], {
      stdio: ["ignore", "pipe", "pipe"],
      ...(cwd !== undefined && { cwd }),
    });
    this.#child.stdout?.setEncoding("utf8").on("data", (text: string) => {
      this.stdout += text;
    });
    this.#child.stderr?.setEncoding("utf8").on("data", (text: string) => {
      this.stderr += text;
    });
    this.exited = new Promise((resolve) => {
      this.#child.once("close", (code, signal) => {
        this.hasExited = true;
        resolve({ code, signal });
      });
    });
    killAfter(t, this);
  }

  get pid(): number {
    const { pid } = this.#child;
    assert.ok(pid !== undefined, "the program did not start");
    return pid;
  }

  /** Sends a signal and waits for the program to end. */
  async kill(signal: NodeJS.Signals): Promise<Exit> {
    this.#child.kill(signal);
    return await this.exited;
  }

  /**
   * Waits for output that matches `pattern`, including earlier output. Fails if the program ends
   * first or takes too long.
   */
  async prints(pattern: RegExp): Promise<RegExpExecArray> {
    let match: RegExpExecArray | null = null;
    await eventually(`the program prints ${String(pattern)}`, () => {
      match = pattern.exec(this.stdout);
      if (match === null && this.hasExited) {
        assert.fail(`ended without printing ${String(pattern)}:\n${this.stdout}${this.stderr}`);
      }
      return match !== null;
    });
    assert.ok(match !== null);
    return match;
  }
}

/** Runs the program until it ends. */
export async function runToEnd(
  t: TestContext,
  args: readonly string[],
  cwd?: string,
): Promise<{ code: number | null; stdout: string; stderr: string }> {
  const program = new Program(t, args, cwd);
  // A program that doesn't end in time is killed. Its exit code then differs from any expected one.
  const tooLong = setTimeout(() => void program.kill("SIGKILL"), WAIT_MAX_MS);
  const { code } = await program.exited;
  clearTimeout(tooLong);
  return { code, stdout: program.stdout, stderr: program.stderr };
}

/**
 * Returns a port that is free, as are the one before it, the next `count - 1` ports and those 100
 * higher. Systems give ports from 32,768 on to clients, of which tests have many. One of them could
 * take the port of a server before that starts.
 */
export async function freeBasePort(count: number): Promise<number> {
  for (;;) {
    const base = randomInt(11_000, 32_000);
    const ports = Array.from({ length: count }, (_, i) => [base + i, base + 100 + i]).flat();
    if (ports.some((port) => given.has(port))) continue;
    for (const port of ports) given.add(port);
    const free = await Promise.all(
      [base - 1, ...ports].map((port) => canListen({ host: "127.0.0.1", port })),
    );
    if (free.every(Boolean)) return base;
  }
}

/** Whether a process with this id exists. */
export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}
