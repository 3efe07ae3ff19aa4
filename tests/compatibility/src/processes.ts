/** The processes of a run, by name. One that ends by itself fails the run. */

import {
  type ChildProcess,
  fork,
  type Serializable,
  type SpawnOptions,
  spawn,
} from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { CliError } from "@holdfast/cli/internal";

/** Generous, as the machine may be busy. */
const WAIT_MS = 120_000;

export class Processes {
  readonly #dir: string;
  readonly #running = new Map<string, ChildProcess>();

  /** The output of each process goes to a file in `dir`. */
  constructor(dir: string) {
    this.#dir = dir;
  }

  get names(): readonly string[] {
    return [...this.#running.keys()];
  }

  start(name: string, program: string, args: readonly string[]): ChildProcess {
    const log = openSync(join(this.#dir, `${name}.log`), "a");
    const child = fork(program, args, { stdio: ["ignore", log, log, "ipc"] });
    closeSync(log);
    this.#running.set(name, child);
    return child;
  }

  /** Like `start`, for a program that isn't ours. */
  spawn(name: string, program: string, args: readonly string[], options?: SpawnOptions): void {
    const log = openSync(join(this.#dir, `${name}.log`), "a");
    const child = spawn(program, args, { stdio: ["ignore", log, log], ...options });
    closeSync(log);
    // `until` reports it.
    child.on("error", () => {});
    this.#running.set(name, child);
  }

  /** Its output so far. */
  output(name: string): string {
    return readFileSync(join(this.#dir, `${name}.log`), "utf8");
  }

  send(name: string, message: Serializable): void {
    // `until` reports a process that has ended.
    this.#running.get(name)?.send(message, () => {});
  }

  /** For a signal that doesn't end the process. */
  signal(name: string, signal: NodeJS.Signals): void {
    this.#running.get(name)?.kill(signal);
  }

  async stop(name: string, signal: NodeJS.Signals): Promise<void> {
    this.#checkAlive();
    const child = this.#running.get(name);
    this.#running.delete(name);
    child?.kill(signal);
    try {
      await this.until(`${name} ends`, () => child === undefined || hasEnded(child));
    } finally {
      child?.kill("SIGKILL");
    }
  }

  /** Throws `CliError` if a process ends meanwhile, or after two minutes. */
  async until(what: string, holds: () => boolean | Promise<boolean>, pauseMs = 25): Promise<void> {
    const deadline = performance.now() + WAIT_MS;
    for (;;) {
      this.#checkAlive();
      if (await holds()) return;
      if (performance.now() > deadline) throw new CliError(`Not within two minutes: ${what}`);
      await sleep(pauseMs);
    }
  }

  async killAll(): Promise<void> {
    const alive = [...this.#running.values()].filter((child) => !hasEnded(child));
    for (const child of alive) child.kill("SIGKILL");
    await Promise.all(alive.map((child) => once(child, "exit")));
  }

  #checkAlive(): void {
    for (const [name, child] of this.#running) {
      if (hasEnded(child)) throw new CliError(`The process ${name} has ended by itself`);
    }
  }
}

function hasEnded({ exitCode, signalCode }: ChildProcess): boolean {
  return exitCode !== null || signalCode !== null;
}
