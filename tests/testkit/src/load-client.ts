/**
 * A client of gRPC that only makes load, for any server. One on `node:http2` takes more CPU time
 * than the servers do, and would be what is measured.
 */

import { connect, type Socket } from "node:net";
import type { Message } from "@holdfast/kv";

const [DATA, HEADERS, RST_STREAM, SETTINGS, PING, GOAWAY, WINDOW_UPDATE] = [0, 1, 3, 4, 6, 7, 8];
const [END_STREAM, ACK, END_HEADERS] = [1, 1, 4];
const HEAD_BYTES = 9;
const PREFIX_BYTES = 5;

const DEFAULT_WINDOW = 65_535;
/** No stream of a benchmark uses it up. */
const WINDOW = 1 << 30;
const INITIAL_WINDOW_SIZE = 4;

/** Indexes of HPACK: `:method POST` and `:scheme http`, and the newest of the dynamic table. */
const POST_HTTP = [0x83, 0x86];
const NEWEST = 62;

const NO_BYTES = Buffer.alloc(0);

type Remote<Q extends object, R extends object> = readonly [
  name: string,
  request: Pick<Message<Q>, "encode">,
  response: Pick<Message<R>, "decode">,
];

interface Stream {
  readonly onMessage: (bytes: Uint8Array) => void;
  readonly onEnd: (trailers: string) => void;
  /** The start of a message. */
  partial: Buffer;
}

interface Request {
  readonly id: number;
  readonly path: string;
  readonly message: Uint8Array;
  readonly flags: number;
}

/**
 * It doesn't decode headers: a failed call is one that ends without a message. Its error quotes the
 * raw trailers, which are legible unless the server has compressed them.
 */
export class LoadClient {
  readonly #socket: Socket;
  readonly #authority: string;
  readonly #streams = new Map<number, Stream>();
  /** The dynamic table, newest first. It never gets full. */
  readonly #table: string[] = [];
  readonly #blocks = new Map<string, Buffer>();
  /** Those that wait for the window of the connection. */
  readonly #requests: Request[] = [];
  #last: { readonly bytes: Uint8Array; readonly response: unknown } | undefined;
  #window = DEFAULT_WINDOW;
  #receivedBytes = 0;
  #nextId = 1;
  #partial: Buffer = NO_BYTES;
  #output = Buffer.allocUnsafe(1 << 20);
  #from = 0;
  #to = 0;

  /** `address` is `host:port`. */
  constructor(address: string) {
    const [host = "", port] = address.split(":");
    this.#authority = address;
    this.#socket = connect({ host, port: Number(port), noDelay: true });
    this.#socket.on("data", (chunk: Buffer) => this.#onData(chunk));
    this.#socket.on("error", () => {});
    this.#socket.on("close", () => {
      for (const id of this.#streams.keys()) this.#end(id);
    });
    this.#socket.write("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
    this.#frame(SETTINGS, 0, 0, Buffer.of(0, INITIAL_WINDOW_SIZE, ...word(WINDOW)));
    this.#frame(WINDOW_UPDATE, 0, 0, word(WINDOW));
  }

  call<Q extends object, R extends object>(remote: Remote<Q, R>, request: NoInfer<Q>): Promise<R> {
    return new Promise((resolve, reject) => {
      let response: R | undefined;
      this.#begin(remote[0], remote[1].encode(request), END_STREAM, {
        onMessage: (bytes) => {
          response = remote[2].decode(bytes);
        },
        onEnd: (trailers) =>
          response ? resolve(response) : reject(new Error(`${remote[0]} has failed: ${trailers}`)),
        partial: NO_BYTES,
      });
    });
  }

  /** Sends one request, and keeps the stream open. For one method only. Returns what cancels it. */
  open<Q extends object, R extends object>(
    remote: Remote<Q, R>,
    request: NoInfer<Q>,
    onResponse: (response: R | undefined) => void,
  ): () => void {
    const id = this.#begin(remote[0], remote[1].encode(request), 0, {
      onMessage: (bytes) => {
        // The watchers of a key get the same bytes, and decoding is most of the client's work.
        if (this.#last === undefined || Buffer.compare(bytes, this.#last.bytes) !== 0) {
          this.#last = { bytes, response: remote[2].decode(bytes) };
        }
        onResponse(this.#last.response as R | undefined);
      },
      onEnd: () => onResponse(undefined),
      partial: NO_BYTES,
    });
    return () => {
      this.#streams.delete(id);
      this.#frame(RST_STREAM, 0, id, word(0));
    };
  }

  close(): void {
    this.#socket.destroy();
  }

  #begin(path: string, message: Uint8Array, flags: number, stream: Stream): number {
    const id = this.#nextId;
    this.#nextId += 2;
    this.#streams.set(id, stream);
    this.#requests.push({ id, path, message, flags });
    if (this.#socket.destroyed) this.#end(id);
    else this.#sendRequests();
    return id;
  }

  #sendRequests(): void {
    for (let next = this.#requests[0]; next !== undefined; next = this.#requests[0]) {
      const { id, path, message, flags } = next;
      if (PREFIX_BYTES + message.length > this.#window) return;
      this.#window -= PREFIX_BYTES + message.length;
      this.#requests.shift();
      this.#frame(HEADERS, END_HEADERS, id, this.#blocks.get(path) ?? this.#blockOf(path));
      const at = this.#head(DATA, flags, id, PREFIX_BYTES + message.length);
      this.#output[at] = 0;
      this.#output.writeUInt32BE(message.length, at + 1);
      this.#output.set(message, at + PREFIX_BYTES);
    }
  }

  /** Like other clients, it sends the text of each field once, and its index after that. */
  #blockOf(path: string): Buffer {
    const fields = [
      `:path /${path}`,
      `:authority ${this.#authority}`,
      "content-type application/grpc",
      "te trailers",
    ];
    const tableLength = this.#table.length;
    const bytes = fields.flatMap((field) => {
      if (this.#table.includes(field)) return [0x80 | (NEWEST + this.#table.indexOf(field))];
      this.#table.unshift(field);
      return [0x40, ...field.split(" ").flatMap((text) => [text.length, ...Buffer.from(text)])];
    });
    const block = Buffer.from([...POST_HTTP, ...bytes]);
    if (this.#table.length === tableLength) this.#blocks.set(path, block);
    else this.#blocks.clear();
    return block;
  }

  #onData(chunk: Buffer): void {
    const bytes = this.#partial.length === 0 ? chunk : Buffer.concat([this.#partial, chunk]);
    let at = 0;
    while (at + HEAD_BYTES <= bytes.length) {
      const end = at + HEAD_BYTES + (bytes.readUInt32BE(at) >>> 8);
      if (end > bytes.length) break;
      this.#onFrame(bytes, at, end);
      at = end;
    }
    this.#partial = bytes.subarray(at);
  }

  #onFrame(bytes: Buffer, at: number, end: number): void {
    const type = bytes[at + 3];
    const hasFlag = ((bytes[at + 4] ?? 0) & (END_STREAM | ACK)) !== 0;
    const id = bytes.readInt32BE(at + 5);
    const from = at + HEAD_BYTES;
    if (type === DATA) this.#onContent(id, bytes.subarray(from, end));
    else if (type === RST_STREAM) this.#end(id);
    else if (type === HEADERS && hasFlag) this.#end(id, bytes.toString("latin1", from, end));
    else if (type === SETTINGS && !hasFlag) this.#frame(SETTINGS, ACK, 0, NO_BYTES);
    else if (type === PING && !hasFlag) this.#frame(PING, ACK, 0, bytes.subarray(from, end));
    else if (type === GOAWAY) this.close();
    else if (type === WINDOW_UPDATE && id === 0) {
      this.#window += bytes.readInt32BE(from);
      this.#sendRequests();
    }
  }

  #onContent(id: number, content: Buffer): void {
    this.#receivedBytes += content.length;
    if (this.#receivedBytes > WINDOW / 2) {
      this.#frame(WINDOW_UPDATE, 0, 0, word(this.#receivedBytes));
      this.#receivedBytes = 0;
    }
    const stream = this.#streams.get(id);
    if (stream === undefined) return;
    const bytes = stream.partial.length === 0 ? content : Buffer.concat([stream.partial, content]);
    let at = 0;
    while (at + PREFIX_BYTES <= bytes.length) {
      const length = bytes.readUInt32BE(at + 1);
      if (at + PREFIX_BYTES + length > bytes.length) break;
      stream.onMessage(new Uint8Array(bytes.buffer, bytes.byteOffset + at + PREFIX_BYTES, length));
      at += PREFIX_BYTES + length;
    }
    stream.partial = at === bytes.length ? NO_BYTES : bytes.subarray(at);
  }

  #end(id: number, trailers = ""): void {
    this.#streams.get(id)?.onEnd(trailers);
    this.#streams.delete(id);
  }

  #frame(type: number, flags: number, id: number, payload: Buffer): void {
    const at = this.#head(type, flags, id, payload.length);
    this.#output.set(payload, at);
  }

  /** Returns where the payload goes. */
  #head(type: number, flags: number, id: number, length: number): number {
    if (this.#to + HEAD_BYTES + length > this.#output.length) {
      this.#flush();
      this.#output = Buffer.allocUnsafe(this.#output.length);
      this.#from = this.#to = 0;
    }
    const at = this.#to;
    // After the promises of this turn, whose calls then share one write.
    if (at === this.#from) queueMicrotask(() => process.nextTick(() => this.#flush()));
    this.#output.writeInt32BE((length << 8) | type, at);
    this.#output[at + 4] = flags;
    this.#output.writeInt32BE(id, at + 5);
    this.#to += HEAD_BYTES + length;
    return at + HEAD_BYTES;
  }

  #flush(): void {
    if (this.#to > this.#from) this.#socket.write(this.#output.subarray(this.#from, this.#to));
    this.#from = this.#to;
  }
}

function word(value: number): Buffer {
  return Buffer.of(value >>> 24, value >>> 16, value >>> 8, value);
}
