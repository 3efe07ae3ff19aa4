/** Runs a program of `examples` as the three members of a cluster. */

import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { freeAddresses, INSTALLED, type Program, ProgramGroup } from "@holdfast/testkit";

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
  readonly #programs = new ProgramGroup();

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
    const members = (await freeAddresses(3)).join(",");
    const all = new ThreeProcesses(dir, { ...process.env, HOLDFAST_MEMBERS: members, ...env });
    for (const id of [1, 2, 3]) all.startOne(id, program);
    return all;
  }

  /** Starts a member, with the data that it had before. */
  startOne(id: number, program: string, changed: NodeJS.ProcessEnv = {}): void {
    const own = { HOLDFAST_ID: `${id}`, HOLDFAST_DIR: join(this.#dir, `${id}`) };
    const env = { ...this.#env, ...own, ...changed };
    const started = this.#programs.start(`member ${id}`, example(program), { env });
    onLines(started, (text) => this.lines.push({ id, text }));
  }

  /** With `kill -9`, or another signal that ends it. */
  kill(id: number, signal?: NodeJS.Signals): Promise<void> {
    return this.#programs.stop(`member ${id}`, signal);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    try {
      this.#programs.checkAlive();
    } finally {
      await this.#programs.killAll();
      await rm(this.#dir, { recursive: true, force: true });
    }
  }
}

/** The command that runs a program of `examples`, with these flags for Node. */
export function example(program: string, ...flags: readonly string[]): readonly string[] {
  return [process.execPath, ...flags, join(INSTALLED, `examples/dist/${program}.js`)];
}

export function onLines({ child }: Program, onLine: (text: string) => void): void {
  createInterface({ input: child.stdout ?? assert.fail() }).on("line", onLine);
}
