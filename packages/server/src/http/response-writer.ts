/** Sends responses of any size in chunks, as fast as the client reads them, within a time limit. */

import { Turns } from "@holdfast/library";
import { clearTimeout, performance, setTimeout, systemClock } from "@holdfast/node";
import type { Backlog } from "../rpc/backlog.ts";
import { RpcError, rpcError } from "../service/rpc-error.ts";
import type { HttpResponse } from "./http-messages.ts";
import { PART_LENGTH_MAX, partsOf } from "./response-json.ts";

/** Long responses are written in turns. All servers share them, like the event loop. */
export const TURNS: Turns = new Turns(systemClock());

/** Larger responses are sent in chunks of about this size. */
const CHUNK_BYTES = 64 * 1024;

/**
 * Maximum large responses in progress. Each may keep pairs in memory that the store no longer has.
 */
const LARGE_RESPONSES_MAX = 64;

/** Time limit for a whole response, as a multiple of `stallMs`. */
const RESPONSE_STALLS_MAX = 10;

type Parts = ReturnType<typeof partsOf>;

export interface ApiResponse {
  readonly status: number;
  readonly body: object;
  /** The request changed nothing, so the response may be replaced by an error. */
  readonly isRead?: boolean;
  /** Names and values in turn, besides those for the type and length of the body. */
  readonly headers?: readonly string[];
}

/** A response that isn't JSON, or that takes as long as the client stays. */
export interface StreamedResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  /** A chunk is taken once the client has received those before it. */
  readonly chunks: AsyncIterable<string | Uint8Array> | Iterable<string | Uint8Array>;
  /** It goes on until one end closes it. The number of such responses is limited. */
  readonly isEndless?: boolean;
}

export class ResponseWriter {
  readonly #stallMs: number;
  readonly #endlessMax: number;
  readonly #backlog: Backlog;
  readonly #endless = new Set<HttpResponse>();
  #largeResponses = 0;
  #isClosing = false;

  /**
   * A client that reads nothing for `stallMs` is disconnected. There are at most `endlessMax`
   * endless responses, because each takes a connection for as long as it likes.
   */
  constructor(stallMs: number, endlessMax: number, backlog: Backlog) {
    this.#backlog = backlog;
    this.#stallMs = stallMs;
    this.#endlessMax = endlessMax;
  }

  /** Number of endless responses in progress. */
  get endless(): number {
    return this.#endless.size;
  }

  /** Refuses endless responses. Connections are closed after their next response. */
  close(): void {
    this.#isClosing = true;
  }

  breakOffEndless(): void {
    for (const response of this.#endless) response.destroy();
  }

  /**
   * Resolves when the client has received the response or disconnected. Rejects with `RpcError`,
   * before sending anything, if too many large responses are in progress.
   */
  async send(response: HttpResponse, answer: ApiResponse): Promise<void> {
    const parts = partsOf(answer.body);
    let text = "";
    while (text.length < CHUNK_BYTES) {
      const part = parts.next();
      if (part.done === true) break;
      if (typeof part.value === "string") text += part.value;
      else await part.value.catch((error) => Promise.reject(rpcError(error)));
    }
    const isLarge = text.length >= CHUNK_BYTES;
    if (isLarge && answer.isRead === true && this.#largeResponses >= LARGE_RESPONSES_MAX) {
      throw tooManyLarge();
    }
    const headers = this.#jsonHeadersOf(answer);
    if (!isLarge) headers.push("Content-Length", String(Buffer.byteLength(text)));
    response.writeHead(answer.status, headers);
    if (!isLarge) {
      // Usually the kernel takes it at once, and then it needs no time limit.
      if (response.destroyed || response.end(text).writableFinished) return;
      return await this.#received(response, (done) => response.once("finish", done));
    }
    if (response.req.method === "HEAD") {
      return await this.#received(response, (done) => response.end("", done));
    }
    this.#largeResponses++;
    await this.#sendLarge(response, text, parts).finally(() => this.#largeResponses--);
  }

  /**
   * Resolves when the client has received all chunks or disconnected. Rejects with `RpcError`,
   * before sending anything, if there are too many endless responses.
   */
  async stream(response: HttpResponse, answer: StreamedResponse): Promise<void> {
    const { status, chunks, isEndless = false } = answer;
    // Its `close` has passed if the client has left while the route was working.
    if (isEndless && !response.destroyed) {
      if (this.#isClosing) throw new RpcError("unavailable", "the server is stopping");
      if (this.#endless.size >= this.#endlessMax) {
        throw new RpcError(
          "resource-exhausted",
          "too many watches and event streams are open: try again later, or use another member",
        );
      }
      this.#endless.add(response);
      response.once("close", () => this.#endless.delete(response));
    }
    const headers = headersOf(answer);
    // By default nginx holds a response back until a buffer is full.
    if (isEndless) headers.push("X-Accel-Buffering", "no");
    // Never otherwise: Python's client would detach the socket, by which Patroni ends its watch.
    if (this.#isClosing) headers.push("Connection", "close");
    response.writeHead(status, headers);
    if (response.req.method !== "HEAD") {
      const debtor = { evict: () => response.destroy() };
      for await (const chunk of chunks) {
        if (response.destroyed) return;
        this.#backlog.set(debtor, chunk.length);
        await this.#received(response, (done) => response.write(chunk, done));
        this.#backlog.set(debtor, 0);
      }
    }
    await this.#received(response, (done) => response.end("", done));
  }

  /** Sends an error response, or breaks off the response if it has begun. */
  async fail(response: HttpResponse, error: unknown): Promise<void> {
    if (response.headersSent) {
      response.destroy();
      return;
    }
    const failure =
      error instanceof RpcError
        ? error
        : new RpcError("internal", `internal error: ${String(error)}`, { cause: error });
    const { httpStatus: status, allow, message } = failure;
    const headers = allow === undefined ? [] : ["Allow", allow];
    // HTTP demands this header with 401, and etcd puts the message there.
    if (status === 401) headers.push("Www-Authenticate", message.replace(/[^ -~]/g, "?"));
    await this.send(response, { status, headers, body: failure.body() });
  }

  #jsonHeadersOf(answer: ApiResponse): string[] {
    const headers = ["Content-Type", "application/json"];
    if (answer.headers !== undefined) headers.push(...answer.headers);
    if (this.#isClosing) headers.push("Connection", "close");
    return headers;
  }

  async #sendLarge(response: HttpResponse, begin: string, rest: Parts): Promise<void> {
    const endsAt = performance.now() + RESPONSE_STALLS_MAX * this.#stallMs;
    const buffer = Buffer.allocUnsafeSlow(CHUNK_BYTES + PART_LENGTH_MAX);
    await this.#received(response, (done) => response.write(begin, done));
    while (!response.destroyed) {
      const chunk = await fill(buffer, rest);
      if (chunk.length < CHUNK_BYTES) {
        return await this.#received(response, (done) => response.end(chunk, done));
      }
      await this.#received(response, (done) => response.write(chunk, done));
      if (performance.now() > endsAt) response.destroy();
    }
  }

  /** Resolves when the client has received what `write` sends, or has disconnected. */
  async #received(response: HttpResponse, write: (done: () => void) => void): Promise<void> {
    if (response.destroyed) return;
    await new Promise<void>((resolve) => {
      const stalled = setTimeout(() => response.destroy(), this.#stallMs);
      const done = (): void => {
        clearTimeout(stalled);
        response.off("close", done);
        resolve();
      };
      response.once("close", done);
      write(done);
    });
  }
}

/** Names and values in turn. The names have capitals as in etcd, for scripts that search them. */
function headersOf({ headers, chunks }: StreamedResponse): string[] {
  const list = Object.entries(headers).flatMap(([name, value]) => [
    name.replace(/\b[a-z]/g, (letter) => letter.toUpperCase()),
    value,
  ]);
  // Without a length, HTTP/1.0 can't keep the connection.
  if (Array.isArray(chunks) && chunks.length === 1) {
    list.push("Content-Length", String(Buffer.byteLength(chunks[0])));
  }
  return list;
}

/** Fills `buffer` with the next chunk. Only the last chunk is shorter than `CHUNK_BYTES`. */
async function fill(buffer: Buffer, parts: Parts): Promise<Buffer> {
  let length = 0;
  const fillNow = (): { readonly wait: Promise<void> } | undefined => {
    while (length < CHUNK_BYTES) {
      const part = parts.next();
      if (part.done === true) break;
      if (typeof part.value !== "string") return { wait: part.value };
      length += buffer.write(part.value, length, "latin1");
    }
    return undefined;
  };
  for (let end = await TURNS.run(fillNow); end; end = await TURNS.run(fillNow)) await end.wait;
  return buffer.subarray(0, length);
}

function tooManyLarge(): RpcError {
  return new RpcError(
    "resource-exhausted",
    "too many large responses in progress: use limit or range_end to request less, or try again",
  );
}
