/** Frames, which separate packets in a byte stream. Layout: docs/internals/wire-format.md. */

import { shareClasses } from "@holdfast/raft";
import { concatBytes } from "../bytes/byte-arrays.ts";
import { u32At } from "../bytes/byte-reader.ts";
import { putU32At } from "../bytes/byte-writer.ts";
import { type Checksum, crc32, crc32OfWord } from "../bytes/crc32.ts";

/** The length of the payload, the checksum of the length, and the checksum of the payload. */
export const FRAME_HEADER_BYTES = 12;

/**
 * The byte stream is damaged, or doesn't come from a peer of this version. Close the connection:
 * nothing after this point can be trusted.
 */
export class FrameError extends Error {
  readonly code = "WIRE_BAD_FRAME";
  readonly why: "oversize" | "checksum";

  constructor(why: "oversize" | "checksum", message: string) {
    super(message);
    this.name = "FrameError";
    this.why = why;
  }
}

shareClasses({ FrameError });

/**
 * Writes a frame at offset `at` of `target`, which must have enough space, and returns its end. The
 * length has its own checksum. Otherwise a reader that trusted a damaged length would wait for
 * megabytes, and would treat everything that follows, even hours of heartbeats, as part of that
 * packet (fault:packet-damaged).
 */
export function writeFrame(
  target: Uint8Array,
  at: number,
  payload: Uint8Array,
  checksum: Checksum = crc32,
): number {
  writeFrameHeader(target, at, payload, checksum);
  target.set(payload, at + FRAME_HEADER_BYTES);
  return at + FRAME_HEADER_BYTES + payload.length;
}

/** Like `writeFrame`, for a caller that sends the payload itself. */
export function writeFrameHeader(
  target: Uint8Array,
  at: number,
  payload: Uint8Array,
  checksum: Checksum = crc32,
): void {
  putU32At(target, at, payload.length);
  putU32At(target, at + 4, crc32OfWord(payload.length));
  putU32At(target, at + 8, checksum(payload, payload.length));
}

/** Reads the payloads from a stream that arrives in chunks of any size. */
export class FrameReader {
  private readonly payloadBytesMax: number;
  private readonly onPayload: (payload: Uint8Array) => void;
  private readonly checksum: Checksum;
  /**
   * Chunks of the incomplete frame. They are joined only when the frame is complete, so memory
   * grows only with what has arrived.
   */
  private held: Uint8Array[] = [];
  private bytes = 0;
  private wantedBytes = FRAME_HEADER_BYTES;

  constructor(
    payloadBytesMax: number,
    onPayload: (payload: Uint8Array) => void,
    checksum: Checksum = crc32,
  ) {
    this.payloadBytesMax = payloadBytesMax;
    this.onPayload = onPayload;
    this.checksum = checksum;
  }

  /** Received bytes of the incomplete frame. */
  get heldBytes(): number {
    return this.bytes;
  }

  /** The whole size of the incomplete frame, as far as its header is known; 0 if there is none. */
  get frameBytes(): number {
    return this.bytes === 0 ? 0 : this.wantedBytes;
  }

  /**
   * Adds a chunk, and calls `onPayload` for each frame that is now complete. A payload is a view
   * of `chunk` if it is completely in there. Throws {@link FrameError}; don't use the reader
   * after that.
   */
  push(chunk: Uint8Array): void {
    const bytes = this.bytes === 0 ? chunk : this.join(chunk);
    if (bytes === undefined) return;
    let at = 0;
    let frameBytes = FRAME_HEADER_BYTES;
    while (bytes.length - at >= FRAME_HEADER_BYTES) {
      frameBytes = FRAME_HEADER_BYTES + this.payloadBytes(bytes, at);
      if (bytes.length - at < frameBytes) break;
      this.onPayload(this.payloadAt(bytes, at, frameBytes));
      at += frameBytes;
      frameBytes = FRAME_HEADER_BYTES;
    }
    if (at === bytes.length) return;
    this.held = [bytes.subarray(at)];
    this.bytes = bytes.length - at;
    this.wantedBytes = frameBytes;
  }

  /** The bytes held so far and `chunk`, joined once they are enough to continue. */
  private join(chunk: Uint8Array): Uint8Array | undefined {
    this.held.push(chunk);
    this.bytes += chunk.length;
    if (this.bytes < this.wantedBytes) return undefined;
    const joined = concatBytes(this.held);
    this.held = [];
    this.bytes = 0;
    return joined;
  }

  private payloadBytes(bytes: Uint8Array, at: number): number {
    const payloadBytes = u32At(bytes, at);
    if (u32At(bytes, at + 4) !== crc32OfWord(payloadBytes)) {
      throw new FrameError("checksum", "The length of a frame has a wrong checksum");
    }
    if (payloadBytes > this.payloadBytesMax) {
      throw new FrameError("oversize", `Frame of ${payloadBytes} bytes exceeds the limit`);
    }
    return payloadBytes;
  }

  private payloadAt(bytes: Uint8Array, at: number, frameBytes: number): Uint8Array {
    const begin = bytes.byteOffset + at + FRAME_HEADER_BYTES;
    const payload = new Uint8Array(bytes.buffer, begin, frameBytes - FRAME_HEADER_BYTES);
    if (u32At(bytes, at + 8) !== this.checksum(payload, payload.length)) {
      throw new FrameError("checksum", `Frame of ${payload.length} bytes has a wrong checksum`);
    }
    return payload;
  }
}
