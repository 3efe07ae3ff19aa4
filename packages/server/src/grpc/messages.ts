/** The messages of gRPC in a stream of bytes: each follows a flag for compression and a length. */

import { RpcError } from "../service/rpc-error.ts";
import { assertTransport } from "./assert-transport.ts";

export const PREFIX_BYTES = 5;
const NO_BYTES = Buffer.alloc(0);

/** The prefix of a message of `length` bytes, followed by `first`, which may be all of it. */
export function framed(first: Uint8Array, length: number = first.length): Uint8Array {
  const bytes = Buffer.allocUnsafe(PREFIX_BYTES + first.length);
  bytes[0] = 0;
  bytes.writeUInt32BE(length, 1);
  bytes.set(first, PREFIX_BYTES);
  return bytes;
}

/** What has arrived of a request. A single buffer, as each byte may come in its own frame. */
export class Inbox {
  readonly #bytesMax: number;
  #buffer: Buffer = NO_BYTES;
  #from = 0;
  #to = 0;

  /** `bytesMax` is for one message. */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get isEmpty(): boolean {
    return this.#from === this.#to;
  }

  /** The memory that it takes. */
  get bytes(): number {
    return this.#buffer.length;
  }

  /** Of the next message. Only if `hasMessage`. */
  get isCompressed(): boolean {
    return this.#buffer[this.#from] === 1;
  }

  /** Whether a whole message has arrived. Throws `RpcError` as soon as it can't be accepted. */
  get hasMessage(): boolean {
    const arrived = this.#to - this.#from - PREFIX_BYTES;
    if (arrived < 0) return false;
    const flag = this.#buffer[this.#from] ?? 0;
    if (flag > 1) throw new RpcError("internal", `grpc: the compressed flag can't be ${flag}`);
    const length = this.#buffer.readUInt32BE(this.#from + 1);
    if (length <= this.#bytesMax) return length <= arrived;
    const sizes = `${length} vs. ${this.#bytesMax}`;
    throw new RpcError("resource-exhausted", `grpc: received message larger than max (${sizes})`);
  }

  /** Copies them: a view would keep all in memory that has arrived with it. */
  add(bytes: Uint8Array): void {
    if (this.#to + bytes.length > this.#buffer.length) this.#grow(bytes.length);
    this.#buffer.set(bytes, this.#to);
    this.#to += bytes.length;
  }

  /** Only if `hasMessage`. The bytes are never overwritten. */
  take(): Uint8Array {
    const from = this.#from + PREFIX_BYTES;
    this.#from = from + this.#buffer.readUInt32BE(this.#from + 1);
    assertTransport(this.#from <= this.#to, "inbox: a message is taken before its end");
    const { buffer, byteOffset } = this.#buffer;
    const message = new Uint8Array(buffer, byteOffset + from, this.#from - from);
    if (this.isEmpty) this.clear();
    return message;
  }

  clear(): void {
    this.#replace(NO_BYTES, 0);
  }

  /** Doubles what has arrived, but not beyond the end of the message. */
  #grow(added: number): void {
    const used = this.#to - this.#from;
    const whole =
      used < PREFIX_BYTES ? 0 : PREFIX_BYTES + this.#buffer.readUInt32BE(this.#from + 1);
    const doubled = 2 * used + added;
    const larger = Buffer.allocUnsafe(whole < used + added ? doubled : Math.min(doubled, whole));
    if (used > 0) this.#buffer.copy(larger, 0, this.#from, this.#to);
    this.#replace(larger, used);
  }

  #replace(buffer: Buffer, used: number): void {
    this.#buffer = buffer;
    this.#from = 0;
    this.#to = used;
  }
}
