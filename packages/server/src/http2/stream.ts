/** One stream: receives a request and sends its response, each within a window (RFC 9113, 5). */

import { assertTransport } from "../grpc/assert-transport.ts";
import { type Exchange, type ExchangeEvents, USUAL_HEAD_BYTES } from "../grpc/engine.ts";
import type { RequestHead } from "./fields.ts";
import * as h2 from "./frames.ts";
import type { Outbox } from "./outbox.ts";
import { ENCODED_HEAD, headBlock, RESPONSE_HEAD, statusBlock } from "./response-blocks.ts";

/** What a client may send ahead on a stream. */
export const STREAM_WINDOW: number = 1 << 20;

/** What a stream needs of the set of all streams. */
export interface StreamOwner {
  readonly outbox: Outbox;
  /** The client's setting. */
  readonly initialWindow: number;
  /** Sends what the stream has queued, now or when it is its turn. */
  send(stream: Stream): void;
  /** Sends `bytes` as one frame if that can be done at once, and returns whether it has. */
  sendWhole(stream: Stream, bytes: Uint8Array): boolean;
  /** The only way in which a stream ends. */
  remove(stream: Stream): void;
}

export class Stream implements Exchange {
  readonly id: number;
  readonly path: string;
  events: ExchangeEvents | undefined;
  isClosed = false;
  isRequestComplete = false;
  hasResponded = false;
  /** `write` has returned false, and `onDrain` wasn't called yet. */
  owesDrain = false;
  /** Granted minus sent, so that a new initial window changes nothing here. */
  windowChange = 0;
  readonly #owner: StreamOwner;
  readonly #head: RequestHead;
  #queue: Uint8Array[] = [];
  /** Of the first in the queue. */
  #sentBytes = 0;
  #queuedBytes = 0;
  /** The trailers that follow the queue. Empty if the response ends without any. */
  #status: Uint8Array | undefined;
  #contentBytes = 0;
  /** Received, and not yet granted again. */
  #usedWindow = 0;
  #isPaused = false;

  constructor(owner: StreamOwner, id: number, head: RequestHead) {
    this.#owner = owner;
    this.id = id;
    this.path = head.path;
    this.#head = head;
  }

  get isGrpc(): boolean {
    return this.#head.isGrpc;
  }

  get fields(): Exchange["fields"] {
    return this.#head.fields;
  }

  get heldBytes(): number {
    return this.isClosed ? 0 : this.#queuedBytes + Math.max(0, this.#head.size - USUAL_HEAD_BYTES);
  }

  get window(): number {
    return this.#owner.initialWindow + this.windowChange;
  }

  get hasQueued(): boolean {
    return this.#queuedBytes > 0;
  }

  metadata(name: string): string | undefined {
    for (const field of this.#head.fields) if (field.name === name) return field.value;
    return undefined;
  }

  write(bytes: Uint8Array): boolean {
    if (this.#isEnded) return true;
    this.#enqueue(bytes);
    this.owesDrain ||= this.hasQueued;
    return !this.hasQueued;
  }

  end(code: number, text: string, last?: Uint8Array): void {
    if (this.#isEnded) return;
    const status = statusBlock(code, text);
    if (last !== undefined) this.#enqueue(last);
    if (this.hasQueued) this.#status = status;
    else this.#finish(this.hasResponded ? status : Buffer.concat([this.#grpcHead, status]));
  }

  respond(status: number, headers: readonly string[]): void {
    if (this.#isEnded) return;
    const block = headBlock(status, headers);
    this.hasResponded = status >= 200;
    if (block.length < h2.PAYLOAD_BYTES_MAX) this.#owner.outbox.headers(this.id, 0, block);
    else this.reset();
  }

  finish(last: Uint8Array): void {
    if (this.#isEnded) return;
    this.#enqueue(last);
    if (this.hasQueued) this.#status = h2.NO_BYTES;
    else this.#finish(h2.NO_BYTES);
  }

  reset(code: number = h2.INTERNAL_ERROR): void {
    if (this.isClosed) return;
    this.#owner.outbox.word(h2.RST_STREAM, this.id, code);
    this.close();
  }

  setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused;
    this.#grant();
  }

  /** Without a word to the client. */
  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    if (this.hasQueued) this.#queue = [];
    this.#queuedBytes = 0;
    this.#owner.remove(this);
  }

  /** Returns the code of a stream error, if there is one. */
  onData({ flags, length, bytes, from, to }: h2.Frame): number | undefined {
    if (this.isRequestComplete) return h2.STREAM_CLOSED;
    this.#usedWindow += length;
    this.#contentBytes += to - from;
    if (this.#usedWindow > STREAM_WINDOW) return h2.FLOW_CONTROL_ERROR;
    if (this.#contentBytes > (this.#head.contentLength ?? this.#contentBytes))
      return h2.PROTOCOL_ERROR;
    const isLast = (flags & h2.END_STREAM) !== 0;
    this.isRequestComplete = isLast;
    if (to > from && !this.#isEnded) {
      this.events?.onData(new Uint8Array(bytes.buffer, bytes.byteOffset + from, to - from));
    }
    this.#grant();
    return isLast ? this.onEnd() : undefined;
  }

  /** Returns the code of a stream error, if there is one. */
  onEnd(): number | undefined {
    this.isRequestComplete = true;
    if (this.#contentBytes !== (this.#head.contentLength ?? this.#contentBytes))
      return h2.PROTOCOL_ERROR;
    if (!this.#isEnded) this.events?.onEnd();
    return undefined;
  }

  /** Sends one frame of at most `bytesMax`, and the status after the last. Returns its length. */
  sendFrame(bytesMax: number): number {
    const first = this.#queue[0] ?? h2.NO_BYTES;
    const from = this.#sentBytes;
    const length = Math.min(first.length - from, bytesMax, this.window, h2.PAYLOAD_BYTES_MAX);
    assertTransport(length > 0, "stream: sends without data or without a window");
    this.#owner.outbox.frame(h2.DATA, 0, this.id, first, from, from + length);
    this.windowChange -= length;
    this.#queuedBytes -= length;
    this.#sentBytes += length;
    if (this.#sentBytes === first.length) {
      this.#queue.shift();
      this.#sentBytes = 0;
    }
    if (!this.hasQueued && this.#status !== undefined) this.#finish(this.#status);
    return length;
  }

  get #isEnded(): boolean {
    return this.isClosed || this.#status !== undefined;
  }

  get #grpcHead(): Buffer {
    return this.#head.isEncoded ? ENCODED_HEAD : RESPONSE_HEAD;
  }

  #enqueue(bytes: Uint8Array): void {
    if (!this.hasResponded) this.#owner.outbox.headers(this.id, 0, this.#grpcHead);
    this.hasResponded = true;
    if (bytes.length === 0) return;
    if (!this.hasQueued && this.#owner.sendWhole(this, bytes)) return;
    this.#queue.push(bytes);
    this.#queuedBytes += bytes.length;
    this.#owner.send(this);
  }

  #finish(block: Uint8Array): void {
    assertTransport(!this.hasQueued, "stream: ends before its data is sent");
    if (block.length > 0) this.#owner.outbox.headers(this.id, h2.END_STREAM, block);
    else this.#owner.outbox.frame(h2.DATA, h2.END_STREAM, this.id, block);
    if (this.isRequestComplete) this.close();
    else this.reset(h2.NO_ERROR);
  }

  #grant(): void {
    if (this.#usedWindow < STREAM_WINDOW / 4 || this.#isPaused) return;
    if (this.isRequestComplete || this.isClosed) return;
    this.#owner.outbox.word(h2.WINDOW_UPDATE, this.id, this.#usedWindow);
    this.#usedWindow = 0;
  }
}
