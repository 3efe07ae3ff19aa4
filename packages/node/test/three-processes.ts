/** Runs a program of `examples` as the three members of a cluster. */

import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { freePorts, INSTALLED } from "@holdfast/testkit";

/** A line that a member has printed. */
export interface Line {
  readonly id: number;
  readonly text: string;
}

export class ThreeProcesses implements AsyncDisposable {
  /** What the members have printed, in the order of arrival. */
  readonly lines: Line[] = [];
  readonly #dir: string;
  readonly #env: NodeJS.ProcessEnv;
  readonly #running = new Map<number, ChildProcess>();

  private constructor(dir: string, env: NodeJS.ProcessEnv) {
    this.#dir = dir;
    this.#env = env;
  }

  /** `program` is its path in `examples`, without the ending. */
  static async start(
    program: string,
    env: Readonly<Record<string, string>> = {},
  ): Promise<ThreeProcesses> {
    const dir = await mkdtemp(join(tmpdir(), "holdfast-example-"));
    const members = (await freePorts(3)).map((port) => `127.0.0.1:${port}`).join(",");
    const all = new ThreeProcesses(dir, { ...process.env, HOLDFAST_MEMBERS: members, ...env });
    for (const id of [1, 2, 3]) all.startOne(id, program);
    return all;
  }

  /** Starts a member, with the data that it had before. */
  startOne(id: number, program: string, changed: NodeJS.ProcessEnv = {}): void {
    const own = { HOLDFAST_ID: `${id}`, HOLDFAST_DIR: join(this.#dir, `${id}`) };
    const env = { ...this.#env, ...own, ...changed };
    const onLine = (text: string): void => {
      this.lines.push({ id, text });
    };
    this.#running.set(id, run(program, env, onLine));
  }

  /** With `kill -9`, or another signal that ends it. */
  async kill(id: number, signal?: NodeJS.Signals): Promise<void> {
    const child = this.#running.get(id);
    assert(child !== undefined);
    assert.equal(child.exitCode, null, `member ${id} has ended by itself`);
    this.#running.delete(id);
    await stop(child, signal);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const ended = [...this.#running].filter(([, { exitCode }]) => exitCode !== null);
    await Promise.all([...this.#running.values()].map((child) => stop(child)));
    await rm(this.#dir, { recursive: true, force: true });
    assert.deepEqual(ended, [], "a member has ended by itself");
  }
}

/** Starts a program of `examples`, and passes on what it prints. */
export function run(
  program: string,
  env: NodeJS.ProcessEnv,
  onLine: (text: string) => void,
): ChildProcess {
  const file = join(INSTALLED, `examples/dist/${program}.js`);
  const child = spawn(process.execPath, [file], { env, stdio: ["ignore", "pipe", "inherit"] });
  createInterface({ input: child.stdout }).on("line", onLine);
  return child;
}

export async function stop(child: ChildProcess, signal: NodeJS.Signals = "SIGKILL"): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const exit = once(child, "exit");
  child.kill(signal);
  await exit;
}
