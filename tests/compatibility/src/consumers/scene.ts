/** The directory and the processes of one suite, and its count of passed checks. */

import { type ExecFileOptions, execFile } from "node:child_process";
import { ProgramGroup } from "@holdfast/testkit";

export interface RunOptions extends Pick<ExecFileOptions, "env" | "uid" | "gid"> {
  readonly input?: string;
}

/** How a program has ended. `output` has both of its streams. */
export interface Ended {
  readonly isOk: boolean;
  readonly stdout: string;
  readonly output: string;
}

const RUN_MS_MAX = 180_000;

export class Scene {
  readonly dir: string;
  readonly processes: ProgramGroup;
  passed = 0;
  readonly #print: (line: string) => void;
  readonly #closed = new AbortController();
  readonly #cleanUps: (() => unknown)[] = [];

  constructor(dir: string, print: (line: string) => void) {
    this.dir = dir;
    this.processes = new ProgramGroup(dir);
    this.#print = print;
  }

  /** Later checks build on earlier ones, so the first that throws ends the suite. */
  async check(what: string, work: () => Promise<unknown>): Promise<void> {
    const began = performance.now();
    await work().catch((error: unknown) => {
      this.#print(`  FAILED: ${what}`);
      throw error;
    });
    this.passed++;
    this.#print(`  ok: ${what} (${((performance.now() - began) / 1000).toFixed(1)} s)`);
  }

  /** Runs a program to its end. */
  run(
    program: string,
    args: readonly string[],
    { input, ...rest }: RunOptions = {},
  ): Promise<Ended> {
    const limits = { timeout: RUN_MS_MAX, maxBuffer: 1 << 26, killSignal: "SIGKILL" } as const;
    const options = { ...limits, signal: this.#closed.signal, cwd: this.dir, ...rest };
    return new Promise((resolve) => {
      const child = execFile(program, args, options, (error, stdout, stderr) => {
        resolve({ isOk: error === null, stdout, output: stdout + stderr || String(error ?? "") });
      });
      child.stdin?.on("error", () => {}).end(input);
    });
  }

  /** `cleanUp` is called after all processes are killed. */
  after(cleanUp: () => unknown): void {
    this.#cleanUps.push(cleanUp);
  }

  async close(): Promise<void> {
    this.#closed.abort();
    await this.processes.killAll();
    for (const cleanUp of this.#cleanUps) await cleanUp();
  }
}
