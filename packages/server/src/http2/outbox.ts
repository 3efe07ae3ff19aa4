/** Collects the frames of a connection, so that one write sends all those of a turn. */

import { assertTransport } from "../grpc/assert-transport.ts";
import { ByteList } from "./byte-list.ts";
import { END_HEADERS, FRAME_HEAD_BYTES, GOAWAY, HEADERS, PAYLOAD_BYTES_MAX } from "./frames.ts";

/** Sets the size of the header table to 0. */
const NO_TABLE = Buffer.of(0x20);

export class Outbox {
  readonly #bytes = new ByteList();
  readonly #onOutput: () => void;
  /** Taken, but not yet written. */
  #takenBytes = 0;
  #table: "unchanged" | "to-drop" | "dropped" = "unchanged";

  /** `onOutput` is called with the first frame after each `take`. */
  constructor(onOutput: () => void) {
    this.#onOutput = onOutput;
  }

  get unsentBytes(): number {
    return this.#bytes.length + this.#takenBytes;
  }

  frame(
    type: number,
    flags: number,
    id: number,
    payload: Uint8Array,
    from = 0,
    to: number = payload.length,
  ): void {
    this.#head(type, flags, id, to - from);
    this.#bytes.add(payload, from, to);
  }

  /** RST_STREAM or WINDOW_UPDATE. */
  word(type: number, id: number, value: number): void {
    this.#head(type, 0, id, 4);
    this.#word(value);
  }

  /** `block` fits into a frame. */
  headers(id: number, flags: number, block: Uint8Array): void {
    const dropsTable = this.#table === "to-drop";
    if (dropsTable) this.#table = "dropped";
    this.frame(
      HEADERS,
      flags | END_HEADERS,
      id,
      dropsTable ? Buffer.concat([NO_TABLE, block]) : block,
    );
  }

  goAway(lastId: number, code: number, reason = ""): void {
    const text = Buffer.from(reason.slice(0, 200));
    this.#head(GOAWAY, 0, 0, 8 + text.length);
    this.#word(lastId);
    this.#word(code);
    this.#bytes.add(text);
  }

  /** A client that sets a table size expects a size in the next block (RFC 7541, 4.2). */
  dropTable(): void {
    if (this.#table === "unchanged") this.#table = "to-drop";
  }

  take(): Buffer {
    this.#takenBytes += this.#bytes.length;
    return this.#bytes.take();
  }

  onWritten(bytes: number): void {
    this.#takenBytes -= bytes;
  }

  #head(type: number, flags: number, id: number, length: number): void {
    assertTransport(length <= PAYLOAD_BYTES_MAX, "outbox: a frame is too large");
    const at = this.#bytes.extend(FRAME_HEAD_BYTES);
    const { buffer } = this.#bytes;
    buffer.writeInt32BE((length << 8) | type, at);
    buffer[at + 4] = flags;
    buffer.writeInt32BE(id, at + 5);
    if (at === 0) this.#onOutput();
  }

  #word(value: number): void {
    const at = this.#bytes.extend(4);
    this.#bytes.buffer.writeInt32BE(value, at);
  }
}
