/**
 * Splits what a client sends into frames, checks their form, and joins header blocks (RFC 9113,
 * sections 3.4, 4 and 6).
 */

import { ByteList } from "./byte-list.ts";
import * as h2 from "./frames.ts";
import { ConnectionError, FRAME_HEAD_BYTES, type Frame } from "./frames.ts";

/** Well above the limit for fields, so that a request that exceeds that fails alone. */
const BLOCK_BYTES_MAX = 64 << 10;
const BLOCK_FRAMES_MAX = 16;

const PRIORITY_BYTES = 5;

/** By type: the length if it is fixed, and whether it belongs to a stream if that is. */
const FORMS: readonly { readonly length?: number; readonly hasStream?: boolean }[] = Object.assign(
  [],
  {
    [h2.DATA]: { hasStream: true },
    [h2.HEADERS]: { hasStream: true },
    [h2.PRIORITY]: { hasStream: true, length: PRIORITY_BYTES },
    [h2.RST_STREAM]: { hasStream: true, length: 4 },
    [h2.SETTINGS]: { hasStream: false },
    [h2.PING]: { hasStream: false, length: 8 },
    [h2.GOAWAY]: { hasStream: false },
    [h2.WINDOW_UPDATE]: { length: 4 },
  },
);

export class FrameReader {
  /** Since when the preface, a frame or a header block is incomplete; otherwise undefined. */
  waitsSince: number | undefined;
  readonly #onFrame: (frame: Frame) => void;
  readonly #frame: Frame = {
    type: 0,
    flags: 0,
    id: 0,
    length: 0,
    bytes: h2.NO_BYTES,
    from: 0,
    to: 0,
  };
  /** The start of a frame. */
  readonly #partial = new ByteList();
  #block:
    | { readonly id: number; readonly flags: number; readonly bytes: ByteList; frames: number }
    | undefined;
  #prefaceBytes = 0;
  #hasSettings = false;

  /** `onFrame` gets a header block as one frame HEADERS. */
  constructor(onFrame: (frame: Frame) => void, now: number) {
    this.#onFrame = onFrame;
    this.waitsSince = now;
  }

  /** Throws `ConnectionError`. */
  read(chunk: Buffer, now: number): void {
    let at = this.#prefaceBytes < h2.PREFACE.length ? this.#readPreface(chunk) : 0;
    if (this.#partial.length > 0) at = this.#complete(chunk);
    while (at + FRAME_HEAD_BYTES <= chunk.length) {
      const end = frameEnd(chunk, at);
      if (end > chunk.length) break;
      this.#readFrame(chunk, at, end);
      at = end;
    }
    if (at < chunk.length) this.#partial.add(chunk, at);
    if (this.#partial.length > 0 || this.#block !== undefined) this.waitsSince ??= now;
    // An idle connection must not keep its last chunk.
    this.#frame.bytes = h2.NO_BYTES;
  }

  #readPreface(chunk: Buffer): number {
    const expected = h2.PREFACE.subarray(this.#prefaceBytes, this.#prefaceBytes + chunk.length);
    if (!expected.equals(chunk.subarray(0, expected.length))) throw wrong("The preface is wrong");
    this.#prefaceBytes += expected.length;
    return expected.length;
  }

  /** Returns how many bytes of the chunk belong to the frame that has begun. */
  #complete(chunk: Buffer): number {
    const partial = this.#partial;
    const inHead = Math.min(chunk.length, Math.max(0, FRAME_HEAD_BYTES - partial.length));
    partial.add(chunk, 0, inHead);
    if (partial.length < FRAME_HEAD_BYTES) return inHead;
    const end = frameEnd(partial.buffer, 0);
    const used = Math.min(chunk.length, inHead + end - partial.length);
    partial.add(chunk, inHead, used);
    if (partial.length === end) this.#readFrame(partial.take(), 0, end);
    return used;
  }

  #readFrame(bytes: Buffer, at: number, end: number): void {
    const frame = this.#frame;
    frame.type = bytes[at + 3] ?? 0;
    frame.flags = bytes[at + 4] ?? 0;
    frame.id = bytes.readInt32BE(at + 5) & h2.WINDOW_MAX;
    frame.bytes = bytes;
    frame.from = at + FRAME_HEAD_BYTES;
    frame.to = end;
    frame.length = end - frame.from;
    this.#hasSettings ||= frame.type === h2.SETTINGS && (frame.flags & h2.ACK) === 0;
    if (!this.#hasSettings) throw wrong("The first frame must be SETTINGS");
    checkForm(frame);
    if (frame.type === h2.DATA || frame.type === h2.HEADERS) trim(frame);
    if (!this.#isWhole(frame)) return;
    this.waitsSince = undefined;
    this.#onFrame(frame);
  }

  /** Collects the frames of a block, and turns the last one into all of it. */
  #isWhole(frame: Frame): boolean {
    const isLast = (frame.flags & h2.END_HEADERS) !== 0;
    if (this.#block === undefined) {
      if (frame.type === h2.CONTINUATION) throw wrong("CONTINUATION must follow HEADERS");
      if (frame.type !== h2.HEADERS || isLast) return true;
      this.#block = { id: frame.id, flags: frame.flags, bytes: new ByteList(), frames: 0 };
    } else if (frame.type !== h2.CONTINUATION || frame.id !== this.#block.id) {
      throw wrong("A header block is interrupted");
    }
    const block = this.#block;
    block.bytes.add(frame.bytes, frame.from, frame.to);
    if (++block.frames > BLOCK_FRAMES_MAX || block.bytes.length > BLOCK_BYTES_MAX) {
      throw new ConnectionError(h2.ENHANCE_YOUR_CALM, "A header block is too long");
    }
    if (!isLast) return false;
    this.#block = undefined;
    const bytes = block.bytes.take();
    Object.assign(frame, {
      type: h2.HEADERS,
      flags: block.flags,
      bytes,
      from: 0,
      to: bytes.length,
    });
    return true;
  }
}

/** A frame that is too long is rejected before it has arrived. */
function frameEnd(bytes: Buffer, at: number): number {
  const length = bytes.readUInt32BE(at) >>> 8;
  if (length <= h2.PAYLOAD_BYTES_MAX) return at + FRAME_HEAD_BYTES + length;
  throw new ConnectionError(h2.FRAME_SIZE_ERROR, `A frame of ${length} bytes is too long`);
}

function checkForm({ type, id, length }: Frame): void {
  const form = FORMS[type];
  if (form?.hasStream === (id === 0)) throw wrong(`Frame type ${type} can't have stream ${id}`);
  if (length === (form?.length ?? length) && (type !== h2.GOAWAY || length >= 8)) return;
  throw new ConnectionError(h2.FRAME_SIZE_ERROR, `Frame type ${type} can't have ${length} bytes`);
}

/** Priorities are obsolete. */
function trim(frame: Frame): void {
  const { type, flags, bytes, from } = frame;
  if (flags & h2.PADDED) frame.from++;
  if (flags & h2.HAS_PRIORITY && type === h2.HEADERS) frame.from += PRIORITY_BYTES;
  if (frame.from > frame.to) throw new ConnectionError(h2.FRAME_SIZE_ERROR, "A frame is too short");
  if (flags & h2.PADDED) frame.to -= bytes[from] ?? 0;
  if (frame.from > frame.to) throw wrong("The padding is longer than its frame");
}

function wrong(message: string): ConnectionError {
  return new ConnectionError(h2.PROTOCOL_ERROR, message);
}
