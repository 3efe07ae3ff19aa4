/** Programs that run together, by name. One that ends by itself fails each wait. */

import assert from "node:assert/strict";
import { join } from "node:path";
import { eventually } from "./eventually.ts";
import { Program, type ProgramOptions } from "./program.ts";

export class ProgramGroup {
  readonly #logDir: string | undefined;
  readonly #running = new Map<string, Program>();
  readonly #commands = new Map<string, readonly [readonly string[], ProgramOptions]>();

  /** With `logDir`, the output of each program goes to `NAME.log` there. */
  constructor(logDir?: string) {
    this.#logDir = logDir;
  }

  /** Of those that were started and not stopped. */
  get names(): readonly string[] {
    return [...this.#running.keys()];
  }

  get(name: string): Program {
    return this.#running.get(name) ?? assert.fail(`The process ${name} doesn't run`);
  }

  start(name: string, command: readonly string[], options: ProgramOptions = {}): Program {
    assert.ok(!this.#running.has(name), `The process ${name} runs already`);
    const log = this.#logDir !== undefined && { logFile: join(this.#logDir, `${name}.log`) };
    const program = new Program(command, { ...log, ...options });
    this.#running.set(name, program);
    this.#commands.set(name, [command, options]);
    return program;
  }

  /** Starts a program that was stopped, as it was started last. */
  restart(name: string): Program {
    return this.start(name, ...(this.#commands.get(name) ?? assert.fail(`${name} never ran`)));
  }

  /** Sends a signal and waits for the end. */
  async stop(name: string, signal: NodeJS.Signals = "SIGKILL"): Promise<void> {
    this.checkAlive();
    const program = this.get(name);
    this.#running.delete(name);
    program.child.kill(signal);
    const { code } = await program.ended();
    const wasForced = code === null && program.child.signalCode !== signal;
    assert.ok(!wasForced, `The process ${name} didn't end after ${signal}`);
  }

  /** Like `eventually`. */
  until(what: string, holds: () => boolean | Promise<boolean>, everyMs?: number): Promise<void> {
    const check = (): boolean | Promise<boolean> => {
      this.checkAlive();
      return holds();
    };
    return eventually(what, check, everyMs);
  }

  checkAlive(): void {
    for (const [name, program] of this.#running) {
      if (!program.hasExited) continue;
      assert.fail(`The process ${name} has ended by itself:\n${program.output.slice(-2000)}`);
    }
  }

  async killAll(): Promise<void> {
    await Promise.all([...this.#running.values()].map((program) => program.kill()));
  }
}
