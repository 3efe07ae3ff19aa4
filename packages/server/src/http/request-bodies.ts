/** Reads request bodies and limits their memory, for each and in total. */

import type { IncomingMessage } from "node:http";
import { finished } from "node:stream/promises";
import { RpcError, tooLarge } from "../service/rpc-error.ts";

/**
 * Bytes that every body may take, so that small requests pass even if large ones use up the rest.
 */
const ALWAYS_BYTES = 16 << 10;

/** Limit for the rest of all bodies together, as a multiple of the largest allowed body. */
const LARGE_BODIES_MAX = 64;

/**
 * A body that is too large is still read to its end, so that the client gets the error. From this
 * multiple of the limit on, the connection is closed instead.
 */
const CUT_OFF_FACTOR = 16;

/**
 * The connection is also closed if a body arrives in more chunks than any network produces. A
 * client that sends every byte as its own chunk keeps the event loop busy a hundred times as long.
 */
const CHUNKS_MAX = 10_000;

/** Bytes of the shared limit that one body uses. */
interface Share {
  bytes: number;
}

export class RequestBodies {
  readonly #bytesMax: number;
  #sharedBytes = 0;

  /** Bodies larger than `bytesMax` are rejected. */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /**
   * Passes the text of a body to `use`, and frees its memory when `use` is done. Rejects with
   * `RpcError` if the body is too large or the shared limit is reached.
   */
  async read(request: IncomingMessage, use: (text: string) => Promise<void>): Promise<void> {
    const share: Share = { bytes: 0 };
    try {
      await use(await this.#textOf(request, share));
    } finally {
      this.#sharedBytes -= share.bytes;
    }
  }

  async #textOf(request: IncomingMessage, share: Share): Promise<string> {
    const body = new GrowingBuffer();
    let received = 0;
    let chunks = 0;
    let failure: RpcError | undefined;
    // Not a loop over the request, which would join the chunks that are counted.
    request.on("data", (chunk: Buffer) => {
      received += chunk.length;
      failure ??= this.#errorFor(received, share);
      if (failure === undefined) body.add(chunk);
      chunks++;
      if (chunks > CHUNKS_MAX || received > this.#bytesMax * CUT_OFF_FACTOR)
        request.socket.destroy();
    });
    await finished(request);
    if (failure !== undefined) throw failure;
    return body.text();
  }

  /** Counts a growing body against the shared limit. Returns an error if that is reached. */
  #errorFor(received: number, share: Share): RpcError | undefined {
    if (received > this.#bytesMax) return tooLarge();
    const more = Math.max(0, received - ALWAYS_BYTES) - share.bytes;
    if (this.#sharedBytes + more > LARGE_BODIES_MAX * this.#bytesMax) {
      return new RpcError("resource-exhausted", "too many large requests in progress: try again");
    }
    this.#sharedBytes += more;
    share.bytes += more;
    return undefined;
  }
}

/** A single growing buffer, as a client may send every byte as its own chunk. */
class GrowingBuffer {
  #buffer: Buffer = Buffer.alloc(0);
  #length = 0;

  add(chunk: Buffer): void {
    const length = this.#length + chunk.length;
    if (length > this.#buffer.length) {
      const larger = Buffer.allocUnsafe(Math.max(length, 2 * this.#buffer.length));
      this.#buffer.copy(larger, 0, 0, this.#length);
      this.#buffer = larger;
    }
    chunk.copy(this.#buffer, this.#length);
    this.#length = length;
  }

  text(): string {
    return this.#buffer.toString("utf8", 0, this.#length);
  }
}
