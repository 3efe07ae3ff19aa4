/** A child process that answers requests, and ends with its parent. */

import { on } from "node:events";
import { fileURLToPath } from "node:url";
import { Program } from "@holdfast/testkit";

/** Time that the process has to stop before it is killed. */
const STOP_MS = 3000;

export class Child<Request extends object | string, Reply> {
  readonly #program: Program;
  readonly #messages: AsyncIterator<Reply[]>;

  /** Runs a file of `folder`. */
  constructor(file: string, args: readonly string[], folder: string) {
    const command = [process.execPath, fileURLToPath(new URL(file, folder)), ...args];
    this.#program = new Program(command, { hasChannel: true });
    const messages = on(this.#program.child, "message");
    this.#messages = messages;
    void this.#program.exited.then(() => messages.return?.());
  }

  get pid(): number {
    return Number(this.#program.child.pid);
  }

  /** Sends a request and resolves with the reply. Only one request may be pending. */
  ask(request: Request): Promise<Reply> {
    this.#program.child.send(request);
    return this.next();
  }

  /** Resolves with the next message, which may not belong to a request. */
  async next(): Promise<Reply> {
    const { done, value } = await this.#messages.next();
    if (done !== true) return value[0] as Reply;
    const { child, output } = this.#program;
    throw new Error(
      `${child.spawnargs[1]} ended: ${child.signalCode ?? child.exitCode}\n${output}`,
    );
  }

  /** Stops the process, or kills it if that takes too long. */
  async stop(): Promise<void> {
    if (this.#program.child.connected) this.#program.child.disconnect();
    process.stderr.write((await this.#program.ended(STOP_MS)).stderr);
  }
}
