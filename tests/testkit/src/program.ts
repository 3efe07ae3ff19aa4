/** A child process of a test or a benchmark, which doesn't outlive it. */

import assert from "node:assert/strict";
import { type ChildProcess, type SpawnOptions, spawn, spawnSync } from "node:child_process";
import { closeSync, fstatSync, openSync, readFileSync } from "node:fs";
import type { TestContext } from "node:test";
import { eventually, WAIT_MAX_MS } from "./eventually.ts";
import { CLI } from "./installed.ts";

/** How a program has ended. */
export interface Exit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

/** The exit code and the output of a program that has ended. */
export interface Ended {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface ProgramOptions
  extends Pick<SpawnOptions, "cwd" | "env" | "uid" | "gid" | "detached"> {
  /** Kills the program when this test ends. Without it, when this process exits. */
  readonly t?: TestContext;
  /** All of its standard input. Default: none. */
  readonly input?: string | Uint8Array | undefined;
  /** Appends both of its streams to this file. `stdout` then has both. */
  readonly logFile?: string;
  /** Opens a channel for messages, as `fork` does. */
  readonly hasChannel?: boolean;
}

/** A command that runs in the background: a {@link Program}, or one in this process. */
export type Running = Pick<Program, "exited" | "hasExited" | "stdout" | "stderr" | "kill">;

const alive = new Set<ChildProcess>();
const ofTest = new WeakMap<TestContext, readonly Running[]>();

process.on("exit", () => {
  for (const child of alive) child.kill("SIGKILL");
});

export class Program {
  readonly child: ChildProcess;
  /** Resolves when it has ended and its output is complete. */
  readonly exited: Promise<Exit>;
  hasExited = false;
  stderr = "";
  #stdout = "";
  /** Earlier runs may have written the bytes before `from`. */
  readonly #log: { readonly file: string; readonly from: number } | undefined;

  /** `command` is the program and its arguments. One that can't start ends with a negative code. */
  constructor([file = "", ...args]: readonly string[], options: ProgramOptions = {}) {
    const { t, input, logFile, hasChannel, ...rest } = options;
    const out = logFile === undefined ? "pipe" : openSync(logFile, "a");
    if (out !== "pipe") this.#log = { file: logFile ?? "", from: fstatSync(out).size };
    const channel = hasChannel === true ? (["ipc"] as const) : [];
    const child = spawn(file, args, {
      ...rest,
      stdio: [input === undefined ? "ignore" : "pipe", out, out, ...channel],
    });
    if (out !== "pipe") closeSync(out);
    this.child = child;
    child.stdin?.on("error", () => {}).end(input);
    child.stdout?.setEncoding("utf8").on("data", (text: string) => (this.#stdout += text));
    child.stderr?.setEncoding("utf8").on("data", (text: string) => (this.stderr += text));
    child.on("error", (error) => (this.stderr += `${error.message}\n`));
    alive.add(child);
    this.exited = endOf(child).then(() => {
      alive.delete(child);
      this.hasExited = true;
      return { code: child.exitCode, signal: child.signalCode };
    });
    if (t !== undefined) killAfter(t, this);
  }

  get pid(): number {
    return this.child.pid ?? assert.fail(`The program didn't start: ${this.stderr}`);
  }

  get stdout(): string {
    if (this.#log === undefined) return this.#stdout;
    return readFileSync(this.#log.file).toString("utf8", this.#log.from);
  }

  /** Both streams. */
  get output(): string {
    return this.stdout + this.stderr;
  }

  /** Waits for `pattern` in `stdout`, earlier output included. Fails if the program ends first. */
  async prints(pattern: RegExp): Promise<RegExpExecArray> {
    const isOver = (): boolean => this.hasExited || pattern.test(this.stdout);
    await eventually(`the program prints ${pattern}`, isOver);
    const match = pattern.exec(this.stdout);
    return match ?? assert.fail(`Ended without printing ${pattern}:\n${this.output}`);
  }

  pause(): void {
    this.child.kill("SIGSTOP");
  }

  resume(): void {
    this.child.kill("SIGCONT");
  }

  /** Sends a signal and waits for the end. */
  kill(signal: NodeJS.Signals = "SIGKILL"): Promise<Exit> {
    this.child.kill(signal);
    return this.exited;
  }

  /** Waits for the end. A program that takes too long is killed, so its code is null. */
  async ended(timeoutMs: number = WAIT_MAX_MS): Promise<Ended> {
    const tooLong = setTimeout(() => void this.kill(), timeoutMs);
    const { code } = await this.exited;
    clearTimeout(tooLong);
    return { code, stdout: this.stdout, stderr: this.stderr };
  }
}

/** Starts `holdfast` with these arguments. */
export function startCli(t: TestContext, args: readonly string[], cwd?: string): Program {
  return new Program([process.execPath, CLI, ...args], { t, cwd });
}

/** Runs `holdfast` until it ends. */
export function runCli(t: TestContext, args: readonly string[], cwd?: string): Promise<Ended> {
  return startCli(t, args, cwd).ended();
}

/** The command that runs `code` as a module. The arguments begin at `process.argv[1]`. */
export function nodeEval(code: string, ...args: readonly string[]): readonly string[] {
  return [process.execPath, "--input-type=module", "--eval", code, ...args];
}

/** How much of `ulimit -d` this version of Node reserves for code, to the nearest 128 MiB. */
export function codeKib(): number {
  const status = 'fs.readFileSync("/proc/self/status", "utf8").match(/VmData:\\s*(\\d+)/)[1]';
  const [compiling = 0, interpreting = 0] = [[], ["--jitless"]].map((flags) =>
    Number(spawnSync(process.execPath, [...flags, "-p", status]).stdout),
  );
  return Math.round((compiling - interpreting) / 2 ** 17) * 2 ** 17;
}

/** Kills a program at the end of the test if it still runs. */
export function killAfter(t: TestContext, program: Running): void {
  // One hook for all, as a hook that throws skips the later ones.
  if (!ofTest.has(t)) t.after(() => Promise.all(ofTest.get(t)?.map((one) => one.kill()) ?? []));
  ofTest.set(t, [...(ofTest.get(t) ?? []), program]);
}

/** Whether a process with this id exists. */
export function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

/** Not the event `close` alone, which never comes after `child.disconnect()`. */
function endOf(child: ChildProcess): Promise<unknown> {
  const exit = new Promise((resolve) => child.once("exit", resolve).once("close", resolve));
  const streams = [child.stdout, child.stderr].map(
    (stream) => stream && new Promise((resolve) => stream.once("close", resolve)),
  );
  return Promise.all([exit, ...streams]);
}
