/** A child process that answers requests, and ends with its parent. */

import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";

/** Time that the process has to stop before it is killed. */
const STOP_MS = 3000;

export class Child<Request extends object | string, Reply> {
  private readonly process: ChildProcess;
  private readonly waiting: { resolve(reply: Reply): void; reject(error: Error): void }[] = [];
  private readonly unread: Reply[] = [];
  private ended = false;

  /** Runs a file of this folder or of `folder`. */
  constructor(file: string, args: readonly string[], folder: string) {
    this.process = fork(fileURLToPath(new URL(file, folder)), [...args]);
    this.process.on("message", (reply) => this.onReply(reply as Reply));
    this.process.once("exit", (code, signal) => {
      this.ended = true;
      const error = new Error(`Process ${file} ended: ${signal ?? `exit code ${code}`}`);
      for (const { reject } of this.waiting.splice(0)) reject(error);
    });
  }

  /** Sends a request and resolves with the reply. Only one request may be pending. */
  ask(request: Request): Promise<Reply> {
    this.process.send(request);
    return this.next();
  }

  /** Resolves with the next message, which may not belong to a request. */
  next(): Promise<Reply> {
    const unread = this.unread.shift();
    if (unread !== undefined) return Promise.resolve(unread);
    if (this.ended) return Promise.reject(new Error("The process has ended"));
    return new Promise((resolve, reject) => {
      this.waiting.push({ resolve, reject });
    });
  }

  /** Stops the process, or kills it if that takes too long. */
  async stop(): Promise<void> {
    if (this.ended) return;
    const exited = once(this.process, "exit");
    if (this.process.connected) this.process.disconnect();
    const force = setTimeout(() => this.process.kill("SIGKILL"), STOP_MS);
    await exited;
    clearTimeout(force);
  }

  private onReply(reply: Reply): void {
    const first = this.waiting.shift();
    if (first === undefined) this.unread.push(reply);
    else first.resolve(reply);
  }
}
