/**
 * Resumes a paused process if the supervisor ends. Otherwise the process would keep its ports and
 * its directory forever, as a paused process doesn't notice that it has no supervisor.
 */

import { type ChildProcess, spawn } from "node:child_process";

/** Waits for the end of its input. The system closes that even if the supervisor is killed. */
const SCRIPT = 'read -r _; kill -CONT "$1"';

export class PauseGuard {
  readonly #shell: ChildProcess;

  constructor(pid: number) {
    this.#shell = spawn("sh", ["-c", SCRIPT, "sh", String(pid)], {
      stdio: ["pipe", "ignore", "ignore"],
      // Ctrl-C must not reach it.
      detached: true,
    });
    this.#shell.on("error", () => {});
    this.#shell.unref();
  }

  /** Call this when the process is resumed or has ended. */
  end(): void {
    this.#shell.kill("SIGKILL");
  }
}
