/**
 * Hands a response to `node:http2` in slices, so that the streams of a connection take turns.
 *
 * Newer versions of nghttp2 send all that the oldest stream has before they serve the next one
 * (RFC 9218, section 10). A lease renewal would then wait until a large range has been sent. The
 * other streams get their turn whenever this one has used up its slice.
 */

import type { ServerHttp2Stream } from "node:http2";

/** Each slice costs a turn of the event loop, and delays the other streams by its length. */
const SLICE_BYTES_MIN = 64 << 10;

export class SlicedWriter {
  readonly #stream: ServerHttp2Stream;
  readonly #onDrain: () => void;
  /** What the stream hasn't been given yet, oldest first. */
  readonly #queue: Uint8Array[] = [];
  #queuedBytes = 0;
  /** Set from `end` until the stream has been given all bytes. */
  #onFinish: (() => void) | undefined;

  /** `onDrain` is called when all was sent, unless `end` has been called. */
  constructor(stream: ServerHttp2Stream, onDrain: () => void) {
    this.#stream = stream;
    this.#onDrain = onDrain;
  }

  /** The bytes that haven't been sent yet. */
  get heldBytes(): number {
    return this.#queuedBytes + this.#stream.writableLength;
  }

  /** Returns false if the caller should wait for `onDrain`. */
  write(bytes: Uint8Array): boolean {
    this.#enqueue(bytes);
    this.#flush();
    return this.heldBytes < Math.min(SLICE_BYTES_MIN, this.#stream.writableHighWaterMark);
  }

  /** Ends the stream after `last`. `onFinish` is the callback of that `end`. */
  end(last: Uint8Array | undefined, onFinish: () => void): void {
    if (last !== undefined) this.#enqueue(last);
    this.#onFinish = onFinish;
    this.#flush();
  }

  #enqueue(bytes: Uint8Array): void {
    this.#queue.push(bytes);
    this.#queuedBytes += bytes.length;
  }

  /**
   * A slice may fill the connection's window. Every version of Node sends that much ahead of a
   * later response, so smaller slices would only cost turns of a busy event loop.
   */
  #sliceBytes(): number {
    // Reading the window is a native call, which small responses don't need.
    if (this.#queuedBytes <= SLICE_BYTES_MIN) return SLICE_BYTES_MIN;
    return Math.max(SLICE_BYTES_MIN, this.#stream.session?.state.remoteWindowSize ?? 0);
  }

  #flush(): void {
    const stream = this.#stream;
    const sliceBytes = this.#sliceBytes();
    while (stream.writableLength < sliceBytes) {
      const bytes = this.#queue.shift();
      if (bytes === undefined) break;
      const slice = bytes.subarray(0, sliceBytes - stream.writableLength);
      if (slice.length < bytes.length) this.#queue.unshift(bytes.subarray(slice.length));
      this.#queuedBytes -= slice.length;
      stream.write(slice, this.#onWritten);
    }
    if (this.#queue.length > 0 || this.#onFinish === undefined) return;
    stream.end(this.#onFinish);
    this.#onFinish = undefined;
  }

  readonly #onWritten = (): void => {
    const stream = this.#stream;
    // Node ends a stream by itself when the client resets it.
    if (stream.destroyed || stream.writableEnded) return;
    this.#flush();
    if (this.heldBytes === 0 && !stream.writableEnded) this.#onDrain();
  };
}
