/** A thread for calls to the file system while libuv's pool is full. Starts at its first use. */

import type { Worker } from "node:worker_threads";
import { startThread } from "../system/text-thread.ts";

const PROGRAM = `
const fs = require("node:fs");
const { parentPort } = require("node:worker_threads");
parentPort.on("message", ([name, args]) => {
  try {
    parentPort.postMessage({ result: fs[name](...args) });
  } catch (error) {
    parentPort.postMessage({ error: { ...error, message: error.message } });
  }
});
parentPort.postMessage({});
`;

/** A thread that couldn't start isn't tried again for this time. */
const RETRY_MS = 10_000;

type CallName = "fdatasyncSync" | "fsyncSync" | "readSync" | "renameSync" | "unlinkSync";

interface Answer {
  readonly result?: number;
  readonly error?: { readonly message: string };
}

let starting: Promise<SpareThread | undefined> | undefined;

/** Resolves with undefined if the process may not or can't have another thread. */
export function spareThread(): Promise<SpareThread | undefined> {
  starting ??= start().catch(() => {
    setTimeout(forget, RETRY_MS).unref();
    return undefined;
  });
  return starting;
}

export class SpareThread {
  readonly #worker: Worker;
  /** The thread answers in order. */
  readonly #calls: ((answer: Answer) => void)[] = [];

  constructor(worker: Worker) {
    this.#worker = worker;
    worker.on("message", (answer: Answer) => {
      this.#calls.shift()?.(answer);
      if (this.#calls.length === 0) worker.unref();
    });
    worker.once("exit", () => {
      forget();
      const error = { message: "the thread for disk calls has ended" };
      for (const settle of this.#calls.splice(0)) settle({ error });
    });
    worker.unref();
  }

  /** Calls a function of `node:fs`. Bytes that it fills must be in shared memory. */
  call(name: CallName, ...args: readonly unknown[]): Promise<number> {
    return new Promise((resolve, reject) => {
      this.#worker.postMessage([name, args]);
      this.#worker.ref();
      this.#calls.push(({ result = 0, error }) => {
        if (error === undefined) resolve(result);
        else reject(Object.assign(new Error(error.message), error));
      });
    });
  }
}

async function start(): Promise<SpareThread> {
  const worker = startThread(PROGRAM);
  await new Promise((resolve, reject) => worker.once("message", resolve).on("error", reject));
  return new SpareThread(worker);
}

function forget(): void {
  starting = undefined;
}
