/** An engine on one end of a connection in memory, and a script or Node's client on the other. */

import assert from "node:assert/strict";
import { type ClientHttp2Session, connect } from "node:http2";
import { type Duplex, duplexPair } from "node:stream";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Engine, Exchange, ExchangeEvents, Http2Connection } from "../src/grpc/engine.ts";
import { nodeHttp2 } from "../src/grpc/node-http2.ts";
import { ownHttp2 } from "../src/http2/own-http2.ts";
import { Backlog } from "../src/rpc/backlog.ts";
import * as w from "./http2-wire.ts";

/** `checkMs` is the interval at which it looks for dead connections. */
export const ENGINES = {
  node: nodeHttp2,
  own: (checkMs?: number) => ownHttp2(new Backlog(), checkMs),
};

/** Nothing here waits for a timer or a socket, so what takes more turns never happens. */
const TURNS_MAX = 5000;

export async function until(what: string, isDone: () => unknown): Promise<void> {
  for (let turn = 0; !isDone(); turn++) {
    assert.ok(turn < TURNS_MAX, `never happened: ${what}`);
    await nextTurn();
  }
}

/** Records the events of an exchange. */
export class Served implements ExchangeEvents {
  readonly exchange: Exchange;
  readonly chunks: Buffer[] = [];
  ends = 0;
  drains = 0;
  closes = 0;

  constructor(exchange: Exchange) {
    this.exchange = exchange;
  }

  get body(): Buffer {
    return Buffer.concat(this.chunks);
  }

  onData(bytes: Uint8Array): void {
    assert.equal(this.closes + this.ends, 0);
    this.chunks.push(Buffer.from(bytes));
  }

  onEnd(): void {
    assert.equal(this.closes + this.ends++, 0);
  }

  onDrain(): void {
    assert.equal(this.closes, 0);
    this.drains++;
  }

  onClose(): void {
    assert.equal(this.closes++, 0);
  }
}

export class Wire {
  readonly served: Served[] = [];
  readonly frames: w.Frame[] = [];
  readonly connection: Http2Connection;
  readonly near: Duplex;
  readonly far: Duplex;
  #hasEnded = false;
  #client: ClientHttp2Session | undefined;
  #pings = 0;

  constructor(engine: Engine) {
    [this.near, this.far] = duplexPair();
    for (const end of [this.near, this.far]) end.on("error", () => {});
    this.connection = engine(this.far, (exchange) => {
      const served = new Served(exchange);
      this.served.push(served);
      return served;
    });
  }

  get isClosed(): boolean {
    return this.#hasEnded || this.far.destroyed;
  }

  /** In place of a script. */
  get client(): ClientHttp2Session {
    this.#client ??= connect("http://localhost", { createConnection: () => this.near });
    return this.#client;
  }

  listen(): this {
    let rest: Buffer = Buffer.alloc(0);
    this.near.on("data", (chunk: Buffer) => {
      const parsed = w.parse(Buffer.concat([rest, chunk]));
      for (const frame of parsed.frames) this.frames.push(frame);
      rest = parsed.rest;
    });
    this.near.on("end", () => {
      this.#hasEnded = true;
    });
    return this;
  }

  async begin(...entries: readonly (readonly [number, number])[]): Promise<void> {
    await this.listen().send(w.PREFACE, w.settings(...entries));
    await this.send(w.frame(w.SETTINGS, w.ACK, 0));
  }

  /** Resolves when the engine has handled the bytes, or has closed the connection. */
  async send(...parts: readonly w.Bytes[]): Promise<void> {
    if (parts.length > 0) this.near.write(w.join(...parts));
    // Twice, as the answer to a ping may overtake other frames.
    for (let round = 0; round < 2 && !this.isClosed; round++) {
      const text = String(this.#pings++).padStart(8);
      this.near.write(w.ping(text));
      const isAnswered = () => this.of(w.PING).some(({ payload }) => payload.toString() === text);
      await until("a ping is answered", () => this.isClosed || this.failure || isAnswered());
    }
  }

  of(type: number, id?: number): w.Frame[] {
    return this.frames.filter((one) => one.type === type && (id === undefined || one.id === id));
  }

  /** The code of a connection error. */
  get failure(): number | undefined {
    return this.of(w.GOAWAY).map(w.codeOf).find(Boolean);
  }

  body(id: number): Buffer {
    return Buffer.concat(this.of(w.DATA, id).map(({ payload }) => payload));
  }

  hasEnded(id: number): boolean {
    return this.of(w.HEADERS, id).some(({ flags }) => flags & w.END_STREAM);
  }

  at(index: number): Served {
    return this.served[index] ?? assert.fail(`there is no exchange ${index}`);
  }

  /** Every exchange must be told. */
  async close(): Promise<void> {
    this.#client?.destroy();
    this.far.destroy();
    await until("all exchanges are closed", () => this.served.every(({ closes }) => closes === 1));
  }
}

export async function withWire(
  engine: Engine,
  story: (wire: Wire) => Promise<void>,
): Promise<void> {
  const wire = new Wire(engine);
  try {
    await story(wire);
  } finally {
    await wire.close();
  }
}
