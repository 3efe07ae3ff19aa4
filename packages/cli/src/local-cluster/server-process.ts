/** A supervised server process. Restarts it when it ends unexpectedly. */

import { type ChildProcess, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { pauseInRange } from "@holdfast/replica";
import { PauseGuard } from "./pause-guard.ts";
import { type ChildMessage, parseChildMessage, type SupervisorMessage } from "./supervision.ts";

/** Delay before a restart. Doubles while the process keeps ending early. */
const RESTART_MS = 1000;
const RESTART_MS_MAX = 30_000;
/** After running this long, the delay is reset. */
const HEALTHY_MS = 10_000;
/** Time to stop after SIGTERM before the process is killed. */
const STOP_MS = 5000;

export interface ServerProcessOptions {
  /** The program and its arguments. */
  readonly command: readonly [string, ...string[]];
  /** Called at each start. */
  readonly onStart?: () => void;
  readonly onMessage: (message: ChildMessage) => void;
  /** Called with each line that the process prints. */
  readonly onLine: (line: string) => void;
  /**
   * Called when the process ends unexpectedly. It restarts after `restartMs` unless `hold` is
   * called.
   */
  readonly onUnexpectedEnd: (how: string, restartMs: number, isKilled: boolean) => void;
}

export class ServerProcess {
  readonly #options: ServerProcessOptions;
  #child: ChildProcess | undefined;
  #exited: Promise<void> = Promise.resolve();
  #restart: NodeJS.Timeout | undefined;
  /** How often in a row the process has ended early. */
  #failures = 0;
  /** Delay after `crash`, once. */
  #crashRestartMs: number | undefined;
  /** When it restarts, by `performance.now()`. */
  #restartAt: number | undefined;
  #isHeld = false;
  #pauseGuard: PauseGuard | undefined;

  constructor(options: ServerProcessOptions) {
    this.#options = options;
  }

  /** Process id, or undefined if the process isn't running. */
  get pid(): number | undefined {
    return this.#child?.pid;
  }

  /** Time until the process restarts. Undefined if it is running or held. */
  get restartsInMs(): number | undefined {
    return this.#restartAt === undefined
      ? undefined
      : Math.max(0, Math.round(this.#restartAt - performance.now()));
  }

  get isPaused(): boolean {
    return this.#pauseGuard !== undefined;
  }

  /** Starts the process, or restarts it before its time. */
  start(): void {
    this.#clearRestart();
    this.#options.onStart?.();
    const [program, ...args] = this.#options.command;
    const child = spawn(program, args, {
      env: openEnvironment(),
      stdio: ["ignore", "pipe", "pipe", "ipc"],
      // Use a separate process group, so that Ctrl-C reaches only the supervisor, which then stops
      // the servers in order.
      detached: process.platform !== "win32",
    });
    const startedAt = performance.now();
    this.#child = child;
    child.on("message", (value) => {
      const message = parseChildMessage(value);
      if (message !== undefined) this.#options.onMessage(message);
    });
    for (const stream of [child.stdout, child.stderr]) this.#readLines(stream);
    this.#exited = new Promise((resolve) => {
      let ended = false;
      const onEnd = (how: string, isKilled = false): void => {
        if (ended) return;
        ended = true;
        this.#child = undefined;
        this.#endPause();
        if (!this.#isHeld) this.#onUnexpectedEnd(how, performance.now() - startedAt, isKilled);
        resolve();
      };
      child.once("error", (error) => onEnd(`could not be started: ${error.message}`));
      // Not `exit`, which can come before the last message: why the server has failed.
      child.once("close", (code, signal) => {
        onEnd(
          signal === null ? `ended with exit code ${code}` : `was killed by ${signal}`,
          signal !== null,
        );
      });
    });
  }

  /** Turns off restarts. */
  hold(): void {
    this.#isHeld = true;
    this.#clearRestart();
  }

  /** Kills the process, as a crash would end it. It restarts after `restartMs`. */
  crash(restartMs: number): void {
    if (this.#child?.kill("SIGKILL") === true) this.#crashRestartMs = restartMs;
  }

  /** Stops all threads of the process until {@link ServerProcess.resume}. Not on Windows. */
  pause(): void {
    const { pid } = this;
    if (pid === undefined || this.isPaused) return;
    this.#pauseGuard = new PauseGuard(pid);
    this.#child?.kill("SIGSTOP");
  }

  resume(): void {
    this.#child?.kill("SIGCONT");
    this.#endPause();
  }

  send(message: SupervisorMessage): void {
    // Without a callback, a process that has just ended would raise an error.
    if (this.#child?.connected === true) this.#child.send(message, () => {});
  }

  /** Stops the process, and kills it if that takes too long. Resolves when it has ended. */
  async stop(): Promise<void> {
    this.hold();
    this.#child?.kill("SIGTERM");
    // A paused process receives the signal only now.
    if (this.isPaused) this.resume();
    const force = setTimeout(() => this.kill(), STOP_MS);
    await this.#exited;
    clearTimeout(force);
  }

  kill(): void {
    this.hold();
    this.#child?.kill("SIGKILL");
  }

  #readLines(stream: Readable | null): void {
    if (stream === null) return;
    createInterface({ input: stream }).on("line", this.#options.onLine);
  }

  #onUnexpectedEnd(how: string, ranMs: number, isKilled: boolean): void {
    const delayMs = this.#crashRestartMs ?? this.#nextDelay(ranMs);
    this.#crashRestartMs = undefined;
    this.#restart = setTimeout(() => this.start(), delayMs);
    this.#restartAt = performance.now() + delayMs;
    this.#options.onUnexpectedEnd(how, delayMs, isKilled);
  }

  #nextDelay(ranMs: number): number {
    if (ranMs >= HEALTHY_MS) this.#failures = 0;
    // People watch these restarts, so they come after whole seconds, without jitter.
    return pauseInRange(0, RESTART_MS, 2 * RESTART_MS_MAX, ++this.#failures);
  }

  #clearRestart(): void {
    clearTimeout(this.#restart);
    this.#restartAt = undefined;
  }

  #endPause(): void {
    this.#pauseGuard?.end();
    this.#pauseGuard = undefined;
  }
}

/**
 * The variables of this process, without its secret and certificates. A local cluster is a
 * demonstration that stays open on loopback, also in a shell that is set up for a real cluster.
 */
function openEnvironment(): NodeJS.ProcessEnv {
  const others = Object.entries(process.env).filter(([name]) => !name.startsWith("HOLDFAST_TLS_"));
  return { ...Object.fromEntries(others), HOLDFAST_SECRET: "none" };
}
