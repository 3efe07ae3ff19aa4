/** The clients' side of `floor-server.ts`: the least of HTTP/2 that satisfies `LoadClient`. */

import type { Socket } from "node:net";
import { PUT_RESPONSE, WATCH_REQUEST, WATCH_RESPONSE } from "@holdfast/kv/internal";

const [DATA, HEADERS, RST_STREAM, WINDOW_UPDATE] = [0, 1, 3, 8];
const END_STREAM = 1;
const PREFACE_BYTES = 24;
const HEAD_BYTES = 9;
const PREFIX_BYTES = 5;
const NO_BYTES = Buffer.alloc(0);
const KV = { key: Buffer.from("/watched"), createRevision: 1, version: 1, lease: 0n };
const VALUE = new Uint8Array(256);

export class FloorClient {
  /** The start revision of each watch, by its stream. */
  readonly watches: Map<number, number> = new Map();
  readonly #socket: Socket;
  readonly #onPut: (stream: number, request: Buffer) => void;
  readonly #output = Buffer.allocUnsafe(1 << 20);
  #length = 0;
  #partial: Buffer = NO_BYTES;
  #receivedBytes = 0;

  /** `first` begins with the preface. */
  constructor(socket: Socket, first: Buffer, onPut: (stream: number, request: Buffer) => void) {
    this.#socket = socket;
    this.#onPut = onPut;
    this.#grant(1 << 30);
    socket.on("data", (chunk: Buffer) => this.#onData(chunk));
    this.#onData(first.subarray(PREFACE_BYTES));
  }

  answer(stream: number, response: Buffer): void {
    this.#frame(DATA, 0, stream, response);
    this.#frame(HEADERS, END_STREAM, stream, NO_BYTES);
  }

  report(revision: number, event: Buffer): void {
    for (const [stream, from] of this.watches) {
      if (revision >= from) this.#frame(DATA, 0, stream, event);
    }
  }

  #onData(chunk: Buffer): void {
    const bytes = this.#partial.length === 0 ? chunk : Buffer.concat([this.#partial, chunk]);
    let at = 0;
    while (at + HEAD_BYTES <= bytes.length) {
      const end = at + HEAD_BYTES + (bytes.readUInt32BE(at) >>> 8);
      if (end > bytes.length) break;
      const stream = bytes.readInt32BE(at + 5);
      if (bytes[at + 3] === RST_STREAM) this.watches.delete(stream);
      if (bytes[at + 3] === DATA) {
        const request = bytes.subarray(at + HEAD_BYTES + PREFIX_BYTES, end);
        if (bytes[at + 4] === END_STREAM) this.#onPut(stream, request);
        else this.#watch(stream, request);
      }
      at = end;
    }
    this.#partial = bytes.subarray(at);
    this.#receivedBytes += chunk.length;
    if (this.#receivedBytes < 1 << 28) return;
    this.#grant(this.#receivedBytes);
    this.#receivedBytes = 0;
  }

  #watch(stream: number, request: Buffer): void {
    this.watches.set(stream, WATCH_REQUEST.decode(request)?.create?.startRevision ?? 0);
    this.#frame(DATA, 0, stream, prefixed(WATCH_RESPONSE.encode({ created: true })));
  }

  #grant(bytes: number): void {
    this.#frame(WINDOW_UPDATE, 0, 0, Buffer.of(bytes >>> 24, bytes >>> 16, bytes >>> 8, bytes));
  }

  #frame(type: number, flags: number, stream: number, payload: Buffer): void {
    const at = this.#length;
    if (at === 0) process.nextTick(() => this.#flush());
    this.#output.writeInt32BE((payload.length << 8) | type, at);
    this.#output[at + 4] = flags;
    this.#output.writeInt32BE(stream, at + 5);
    this.#output.set(payload, at + HEAD_BYTES);
    this.#length += HEAD_BYTES + payload.length;
  }

  #flush(): void {
    this.#socket.write(Buffer.from(this.#output.subarray(0, this.#length)));
    this.#length = 0;
  }
}

export function putResponse(revision: number): Buffer {
  return prefixed(
    PUT_RESPONSE.encode({ kind: "put", header: headerAt(revision), prevKv: undefined }),
  );
}

export function watchEvent(revision: number): Buffer {
  const kv = { ...KV, modRevision: revision, value: VALUE };
  const events = [{ type: "put", kv, prevKv: undefined } as const];
  return prefixed(WATCH_RESPONSE.encode({ header: headerAt(revision), events }));
}

function headerAt(revision: number) {
  return { clusterId: 1, memberId: 1, revision, raftTerm: 1 };
}

function prefixed(message: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(PREFIX_BYTES + message.length);
  bytes[0] = 0;
  bytes.writeUInt32BE(message.length, 1);
  bytes.set(message, PREFIX_BYTES);
  return bytes;
}
