/**
 * Writes the node's trace to a file in the background, with bounded memory. Format:
 * docs/internals/trace-format.md.
 */

import { writeSync } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { messageOf } from "@holdfast/replica";
import { type TraceHeader, TraceLines, type TraceOutput, type TraceStamp } from "@holdfast/trace";
import { FILE_MODE } from "../disk/permissions.ts";
import { clearTimeout, setTimeout } from "../system/timers.ts";

export interface TraceFileOptions {
  readonly path: string;
  readonly header: TraceHeader;
  /** Maximum bytes queued for writing. Default 4 MiB. */
  readonly waitingBytesMax?: number;
}

export interface TraceStats {
  readonly path: string;
  /**
   * Events missing from the file because the queue was full or a write failed. If a chunk was
   * written in part, all of its events count.
   */
  readonly dropped: number;
  /** Why the file can't be written. Absent while it can. */
  readonly failure?: string;
}

const WAITING_BYTES_MAX = 4 << 20;
/** Writes this many bytes at a time, or less after `FLUSH_MS`. */
const CHUNK_BYTES = 256 << 10;
const FLUSH_MS = 100;

/**
 * Appends a recording to a file. Drops events while the queue is full, and notes their number in
 * the next `dropped` event.
 */
export class TraceFile implements TraceOutput {
  readonly #path: string;
  readonly #file: FileHandle;
  readonly #waitingBytesMax: number;
  readonly #queue = new TraceLines();
  /** Queued events, not counting `dropped` events. */
  #queuedEvents = 0;
  /** Bytes being written. */
  #writingBytes = 0;
  #running: Promise<void> | undefined;
  #timer: NodeJS.Timeout | undefined;
  /** Events dropped since the last queued one, and the first of them. */
  #missing = 0;
  #firstMissing: TraceStamp | undefined;
  #dropped = 0;
  #failure: string | undefined;
  #isClosed = false;

  /** Rejects with the file system's error. */
  static async open(options: TraceFileOptions): Promise<TraceFile> {
    const file = await open(options.path, "a", FILE_MODE);
    try {
      const { size } = await file.stat();
      return new TraceFile(file, options, size > 0);
    } catch (error) {
      await file.close();
      throw error;
    }
  }

  private constructor(file: FileHandle, options: TraceFileOptions, isContinued: boolean) {
    this.#path = options.path;
    this.#file = file;
    this.#waitingBytesMax = options.waitingBytesMax ?? WAITING_BYTES_MAX;
    // The previous process may have died while writing a line.
    if (isContinued) this.#queue.putGap();
    this.#queue.putHeader(options.header);
    this.#schedule();
    process.on("exit", this.#exit);
  }

  get stats(): TraceStats {
    const failure = this.#failure === undefined ? {} : { failure: this.#failure };
    return { path: this.#path, dropped: this.#dropped, ...failure };
  }

  /** Queues an event. Never blocks or throws. */
  record(...[stamp, status, action]: Parameters<TraceOutput["record"]>): void {
    if (this.#isClosed) return;
    const isFull = this.#queue.length + this.#writingBytes >= this.#waitingBytesMax;
    if (isFull || this.#failure !== undefined) {
      this.#dropped++;
      this.#missing++;
      this.#firstMissing ??= stamp;
      return;
    }
    this.#queueMissing();
    this.#queue.put(stamp, status, action);
    this.#queuedEvents++;
    this.#schedule();
    // The process may exit without closing a node that has failed.
    if (action.kind === "failed") void this.flush();
  }

  /** Resolves when all queued events are written or can't be. Never rejects. */
  async flush(): Promise<void> {
    this.#queueMissing();
    for (;;) {
      this.#start();
      if (this.#running === undefined) return;
      await this.#running;
    }
  }

  /** Writes all queued events and closes the file. Never rejects. */
  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    process.off("exit", this.#exit);
    await this.flush();
    clearTimeout(this.#timer);
    await this.#file.close().catch((error: unknown) => this.#fail(error));
  }

  /** Starts writing if the queue is long enough, or else after `FLUSH_MS`. */
  #schedule(): void {
    if (this.#running !== undefined) return;
    if (this.#queue.length >= CHUNK_BYTES) {
      this.#start();
    } else if (this.#timer === undefined) {
      this.#timer = setTimeout(() => {
        this.#timer = undefined;
        this.#start();
      }, FLUSH_MS);
      // The timer must not keep the process alive. The exit handler writes what is left.
      this.#timer.unref();
    }
  }

  #start(): void {
    if (this.#running === undefined && this.#queue.length > 0) this.#running = this.#run();
  }

  /**
   * Needs a non-empty queue: then it awaits at least one write, so `#running` is set before it
   * ends.
   */
  async #run(): Promise<void> {
    while (this.#queue.length > 0) {
      const events = this.#queuedEvents;
      const bytes = this.#queue.take();
      this.#queuedEvents = 0;
      this.#writingBytes = bytes.length;
      try {
        await this.#file.appendFile(bytes);
      } catch (error) {
        this.#dropped += events;
        this.#fail(error);
      }
      this.#writingBytes = 0;
    }
    this.#running = undefined;
  }

  #queueMissing(): void {
    const first = this.#firstMissing;
    if (first === undefined || this.#failure !== undefined) return;
    const { at, no, node, life } = first;
    const stamp = { at, no, node, life };
    const count = this.#missing;
    this.#missing = 0;
    this.#firstMissing = undefined;
    this.#queue.put(stamp, undefined, { kind: "dropped", count });
    this.#schedule();
  }

  /** The trace ends. The node continues without it. */
  #fail(error: unknown): void {
    this.#failure ??= messageOf(error);
    this.#dropped += this.#queuedEvents;
    this.#queuedEvents = 0;
    this.#queue.take();
  }

  /** Called if the process exits without closing the file. The last events may show why it did. */
  readonly #exit = (): void => {
    // A partial write can't be continued, and nothing may follow it.
    if (this.#running !== undefined) return;
    this.#queueMissing();
    if (this.#queue.length === 0) return;
    try {
      writeSync(this.#file.fd, this.#queue.take());
    } catch {
      // The process is exiting: there is no one to report the error to.
    }
  };
}
