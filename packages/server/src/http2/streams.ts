/** The open streams of a connection, which take turns at its window (RFC 9113, 5.2 and 6.9). */

import { SerialMap } from "@holdfast/replica";
import { assertTransport } from "../grpc/assert-transport.ts";
import type { Credit } from "./credit.ts";
import type { RequestHead } from "./fields.ts";
import {
  ConnectionError,
  DATA,
  DEFAULT_WINDOW,
  FLOW_CONTROL_ERROR,
  PAYLOAD_BYTES_MAX,
  WINDOW_MAX,
} from "./frames.ts";
import type { Outbox } from "./outbox.ts";
import { Stream, type StreamOwner } from "./stream.ts";

/** With more than this unsent, data stays with its stream, where it can be dropped. */
const UNSENT_BYTES_MAX = 256 << 10;

/** A client may answer a frame of data with a ping and two window updates. */
const TOKENS_PER_FRAME = 3;
/** A shorter frame earns nothing if only a tiny window has made it short. */
const USEFUL_BYTES = 1024;
const STREAMS_PER_TOKEN = 16;

export class Streams implements StreamOwner {
  readonly outbox: Outbox;
  initialWindow: number = DEFAULT_WINDOW;
  readonly #credit: Credit;
  readonly #onWork: () => void;
  readonly #open = new SerialMap<Stream>();
  /** Those with data that wait for the connection, in the order of their turns. */
  readonly #waiting = new Set<Stream>();
  /** Those whose `onClose` is due. */
  #closed: Stream[] = [];
  #window: number = DEFAULT_WINDOW;

  /** `onWork` asks for a call of `work`. */
  constructor(outbox: Outbox, credit: Credit, onWork: () => void) {
    this.outbox = outbox;
    this.#credit = credit;
    this.#onWork = onWork;
  }

  get size(): number {
    return this.#open.size;
  }

  /** Whether `work` would do anything. */
  get hasWork(): boolean {
    return this.#closed.length > 0 || (this.#waiting.size > 0 && this.#canSend);
  }

  get(id: number): Stream | undefined {
    return this.#open.get(id);
  }

  add(id: number, head: RequestHead): Stream {
    assertTransport(this.#open.get(id) === undefined, "streams: an id is opened twice");
    const stream = new Stream(this, id, head);
    this.#open.set(id, stream);
    return stream;
  }

  remove(stream: Stream): void {
    const removed = this.#open.take(stream.id);
    assertTransport(removed === stream, "streams: one ends twice");
    if (this.#waiting.size > 0) this.#waiting.delete(stream);
    if (this.#closed.push(stream) === 1) this.#onWork();
  }

  closeAll(): void {
    for (const stream of this.#open.values()) stream.close();
  }

  send(stream: Stream): void {
    if (this.#waiting.size === 0) {
      while (this.#canSend && isReady(stream)) this.#sendFrame(stream);
    }
    this.#wake(stream);
  }

  sendWhole(stream: Stream, bytes: Uint8Array): boolean {
    const { length } = bytes;
    const fits = length <= Math.min(this.#window, stream.window, PAYLOAD_BYTES_MAX);
    if (!fits || this.#waiting.size > 0 || !this.#canSend) return false;
    this.outbox.frame(DATA, 0, stream.id, bytes);
    stream.windowChange -= length;
    this.#window -= length;
    this.#credit.earn(TOKENS_PER_FRAME);
    return true;
  }

  /** Sends what has waited, and reports the events that must not interrupt a caller. */
  work(): void {
    for (const stream of this.#waiting) {
      if (!this.#canSend) break;
      this.#waiting.delete(stream);
      if (isReady(stream)) this.#sendFrame(stream);
      if (isReady(stream)) this.#waiting.add(stream);
      if (stream.hasQueued || stream.isClosed || !stream.owesDrain) continue;
      stream.owesDrain = false;
      stream.events?.onDrain();
    }
    while (this.#closed.length > 0) {
      const closed = this.#closed;
      this.#closed = [];
      for (const stream of closed) stream.events?.onClose();
    }
  }

  /** Throws `ConnectionError`. */
  grantAll(bytes: number): void {
    this.#window += bytes;
    if (this.#window > WINDOW_MAX) throw overflow();
    if (this.hasWork) this.#onWork();
  }

  /** False if the window overflows. */
  grant(stream: Stream, bytes: number): boolean {
    stream.windowChange += bytes;
    this.#wake(stream);
    return stream.window <= WINDOW_MAX;
  }

  /** Throws `ConnectionError`. */
  setInitialWindow(bytes: number): void {
    if (bytes > WINDOW_MAX) throw overflow();
    const grows = bytes > this.initialWindow;
    this.initialWindow = bytes;
    if (!grows) return;
    this.#credit.spend(this.#open.size / STREAMS_PER_TOKEN);
    for (const stream of this.#open.values()) if (!this.grant(stream, 0)) throw overflow();
  }

  get #canSend(): boolean {
    return this.#window > 0 && this.outbox.unsentBytes < UNSENT_BYTES_MAX;
  }

  #wake(stream: Stream): void {
    if (!isReady(stream)) return;
    this.#waiting.add(stream);
    if (this.#canSend) this.#onWork();
  }

  #sendFrame(stream: Stream): void {
    const length = stream.sendFrame(this.#window);
    this.#window -= length;
    if (length >= USEFUL_BYTES || !stream.hasQueued) this.#credit.earn(TOKENS_PER_FRAME);
  }
}

function isReady(stream: Stream): boolean {
  return stream.hasQueued && stream.window > 0;
}

function overflow(): ConnectionError {
  return new ConnectionError(FLOW_CONTROL_ERROR, "A window is too large");
}
