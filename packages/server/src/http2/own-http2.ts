/** The engine on our `Session`: connects it to a socket and to the clock. */

import type { Duplex } from "node:stream";
import {
  clearInterval,
  clearTimeout,
  nextTick,
  performance,
  setImmediate,
  setInterval,
  setTimeout,
} from "@holdfast/node";
import type { Engine, Http2Connection } from "../grpc/engine.ts";
import type { Backlog, Debtor } from "../rpc/backlog.ts";
import { recycle } from "./byte-list.ts";
import { Session, type SessionHost } from "./session.ts";

/** Interval at which time limits are checked. */
const TICK_MS = 500;

/** A connection is read for this long in a turn. Node would read 2 MB before it looks at others. */
const TURN_MS = 2;
/** The clock is read after this much, which can be some hundred requests. */
const SLICE_BYTES = 8 << 10;

/** Unsent bytes up to this are covered by the limit on the number of connections. */
const USUAL_UNSENT_BYTES = 32 << 10;

export function ownHttp2(backlog: Backlog, tickMs: number = TICK_MS): Engine {
  const links = new Set<Link>();
  let ticks: NodeJS.Timeout | undefined;
  const tick = (): void => {
    const now = performance.now();
    for (const link of links) link.tick(now);
  };
  return (socket, accept) => {
    const link = new Link(socket, accept, backlog);
    links.add(link);
    ticks ??= setInterval(tick, tickMs).unref();
    socket.once("close", () => {
      links.delete(link);
      if (links.size > 0) return;
      clearInterval(ticks);
      ticks = undefined;
    });
    return link;
  };
}

class Link implements Http2Connection, Debtor {
  readonly #socket: Duplex;
  readonly #backlog: Backlog;
  readonly #session: Session;
  #isFlushDue = false;
  /** `#endTurn` is scheduled. */
  #isTurnEnding = false;
  /** Spent on reading in this turn. */
  #turnMs = 0;
  #rest: NodeJS.Timeout | undefined;
  /** Since the last bytes were handed to the socket. */
  #ticksSinceEnd = 0;

  constructor(socket: Duplex, accept: SessionHost["accept"], backlog: Backlog) {
    this.#socket = socket;
    this.#backlog = backlog;
    this.#session = new Session({ accept, onOutput: () => this.#flushSoon() }, performance.now());
    socket.on("data", (chunk: Buffer) => this.#onData(chunk));
    socket.on("end", () => socket.destroy());
    socket.on("close", () => {
      clearTimeout(this.#rest);
      backlog.set(this, 0);
      this.#session.destroy();
    });
    socket.resume();
  }

  close(): void {
    this.#session.close(performance.now());
  }

  evict(): void {
    this.#socket.destroy();
  }

  /** To close at once with unread bytes would reset the connection, and lose the last frames. */
  tick(now: number): void {
    this.#session.tick(now);
    const isDone = this.#session.isBroken || this.#socket.writableFinished;
    if (isDone && ++this.#ticksSinceEnd > 2) this.#socket.destroy();
  }

  #onData(chunk: Buffer): void {
    const session = this.#session;
    let now = performance.now();
    let at = 0;
    do {
      const startedAt = now;
      session.receive(
        chunk.length > SLICE_BYTES ? chunk.subarray(at, at + SLICE_BYTES) : chunk,
        now,
      );
      at += SLICE_BYTES;
      now = performance.now();
      this.#turnMs += now - startedAt;
      if (session.restMs > 0) this.#rest ??= setTimeout(() => this.#endRest(), session.restMs);
    } while (at < chunk.length && this.#mayRead);
    if (this.#mayRead) return;
    this.#socket.pause();
    if (at < chunk.length) this.#socket.unshift(chunk.subarray(at));
    this.#flushSoon();
  }

  get #mayRead(): boolean {
    const { isBroken, isCongested } = this.#session;
    return !isBroken && !isCongested && this.#rest === undefined && this.#turnMs < TURN_MS;
  }

  #endRest(): void {
    this.#rest = undefined;
    this.#flushSoon();
  }

  /**
   * The responses to a batch of commands leave together, before the next packets are handled. What
   * follows waits for the end of the turn, so that a fast reader can't starve the event loop.
   */
  #flushSoon(): void {
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    if (this.#isTurnEnding) return;
    this.#isTurnEnding = true;
    nextTick(this.#flush);
    setImmediate(this.#endTurn);
  }

  readonly #endTurn = (): void => {
    const hasPaused = this.#turnMs >= TURN_MS;
    this.#isTurnEnding = false;
    this.#turnMs = 0;
    if (this.#isFlushDue || hasPaused) this.#flush();
  };

  readonly #flush = (): void => {
    const socket = this.#socket;
    const bytes = this.#session.flush();
    this.#isFlushDue = false;
    if (socket.destroyed) return;
    if (!socket.writableEnded) {
      if (bytes.length > 0) socket.write(bytes, () => this.#onWritten(bytes));
      if (this.#session.isOver) socket.end();
    }
    this.#adjust();
  };

  #onWritten(bytes: Buffer): void {
    this.#session.onWritten(bytes.length);
    // A client that reads is the last to be evicted.
    this.#backlog.set(this, 0);
    if (this.#socket.destroyed) return;
    recycle(bytes);
    this.#adjust();
  }

  #adjust(): void {
    const socket = this.#socket;
    if (!this.#mayRead) socket.pause();
    else if (socket.isPaused()) socket.resume();
    if (socket.writableLength > USUAL_UNSENT_BYTES) this.#backlog.set(this, socket.writableLength);
  }
}
