/**
 * A thread for calls to the file system while libuv's pool is full, and for backups.
 *
 * The thread allocates so little that it hardly ever collects garbage, so a copy of a buffer or a
 * reference to shared memory would stay there. Buffers are therefore moved to it and back.
 */

import type { Worker } from "node:worker_threads";
import { startThread } from "../system/text-thread.ts";
import { setTimeout } from "../system/timers.ts";

/** On a slow disk, a batch of reads ends after this time, so that other reads get their turn. */
const BATCH_MS = 20;

const PROGRAM = `
const fs = require("node:fs");
const { parentPort } = require("node:worker_threads");
function readMany(places) {
  const endsAt = Date.now() + ${BATCH_MS};
  let total = 0;
  for (let at = 2; at < places.length; at += 3) total += places[at];
  const bytes = new Uint8Array(total);
  let done = 0;
  for (let at = 0; at < places.length; at += 3) {
    const length = places[at + 2];
    if (fs.readSync(places[at], bytes, done, length, places[at + 1]) < length) break;
    done += length;
    if (Date.now() > endsAt) break;
  }
  return bytes.subarray(0, done);
}
parentPort.on("message", ([name, args]) => {
  const answer = { bytes: args.find((one) => one instanceof Uint8Array) };
  try {
    if (name === "readMany") answer.bytes = readMany(...args);
    else answer.result = fs[name](...args);
  } catch (error) {
    answer.error = { ...error, message: error.message };
  }
  parentPort.postMessage(answer, answer.bytes && [answer.bytes.buffer]);
});
parentPort.postMessage({});
`;

/** A thread that couldn't start isn't tried again for this time. */
const RETRY_MS = 10_000;

type Verb = "open" | "close" | "fstat" | "readdir" | "rename" | "unlink";
export type CallName =
  `${Verb | "stat" | "statfs" | "realpath" | "fchown" | "fdatasync" | "fsync"}Sync`;

interface Answer {
  readonly result?: unknown;
  /** The buffer of a read or write. */
  readonly bytes?: Uint8Array;
  readonly error?: { readonly message: string };
}

let starting: Promise<SpareThread | undefined> | undefined;

/** The one of this process. Undefined if it may not or can't have another thread. */
export function spareThread(): Promise<SpareThread | undefined> {
  // A worker of Deno can't use the file descriptors of the main thread.
  if ("deno" in process.versions) return Promise.resolve(undefined);
  starting ??= startSpareThread(forget).catch(() => {
    setTimeout(forget, RETRY_MS).unref();
    return undefined;
  });
  return starting;
}

export class SpareThread {
  readonly #worker: Worker;
  /** The thread answers in order. */
  readonly #calls: ((answer: Answer) => void)[] = [];

  constructor(worker: Worker, onEnd?: () => void) {
    this.#worker = worker;
    worker.on("message", (answer: Answer) => {
      this.#calls.shift()?.(answer);
      if (this.#calls.length === 0) worker.unref();
    });
    worker.once("exit", () => {
      onEnd?.();
      const error = { message: "the thread for disk calls has ended" };
      for (const settle of this.#calls.splice(0)) settle({ error });
    });
    worker.unref();
  }

  /** Calls a function of `node:fs`. */
  async call<T = number>(name: CallName, ...args: readonly unknown[]): Promise<T> {
    const { result = 0 } = await this.#ask(name, args, []);
    return result as T;
  }

  /** Fills the start of `into`. Resolves with the number of bytes that were read. */
  async read(fd: number, into: Uint8Array, position: number): Promise<number> {
    const empty = new Uint8Array(into.length);
    const args = [fd, empty, 0, empty.length, position];
    const { result, bytes = empty } = await this.#ask("readSync", args, [empty.buffer]);
    into.set(bytes.subarray(0, Number(result)));
    return Number(result);
  }

  /** See `FileSystem.readMany`, but it rejects if a read fails. */
  async readMany(places: readonly number[]): Promise<Uint8Array | undefined> {
    return (await this.#ask("readMany", [places], [])).bytes;
  }

  /** Resolves with the number of bytes that were written. */
  async write(fd: number, bytes: Uint8Array, position: number): Promise<number> {
    const copy = new Uint8Array(bytes);
    const args = [fd, copy, 0, copy.length, position];
    return Number((await this.#ask("writeSync", args, [copy.buffer])).result);
  }

  /** The thread ends once its current call has returned. */
  end(): void {
    void this.#worker.terminate();
  }

  #ask(name: string, args: readonly unknown[], moved: readonly ArrayBuffer[]): Promise<Answer> {
    return new Promise((resolve, reject) => {
      this.#worker.postMessage([name, args], moved);
      this.#worker.ref();
      this.#calls.push((answer) => {
        if (answer.error === undefined) resolve(answer);
        else reject(Object.assign(new Error(answer.error.message), answer.error));
      });
    });
  }
}

/** Rejects if the process may not or can't have another thread. */
export async function startSpareThread(onEnd?: () => void): Promise<SpareThread> {
  const worker = startThread(PROGRAM);
  await new Promise((resolve, reject) => worker.once("message", resolve).on("error", reject));
  return new SpareThread(worker, onEnd);
}

function forget(): void {
  starting = undefined;
}
