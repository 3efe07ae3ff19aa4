/**
 * The calls of a client that wait for answers. They go to whichever member the client is connected
 * to, and again to the next one if the connection breaks.
 */

import type { Clock, Signal } from "@holdfast/replica";
import { Alarm } from "@holdfast/replica/internal";
import { NotDone, Refused } from "../errors.ts";
import { Arrivals } from "./arrivals.ts";
import { MemberLink, type MemberLinkOptions } from "./member-link.ts";
import { encodeLimited, encodePacket, type Packet, REFUSED } from "./packets.ts";

/**
 * What to send: a word and its arguments. Made each time, as some of it changes; `tries` is that of
 * `CallEnded`. Undefined: it can't be sent before `Calls.sendNew`.
 */
export type Request = (tries: number) => readonly [word: string, ...args: unknown[]] | undefined;

export interface Patience {
  readonly signal?: Signal | undefined;
  readonly timeoutMs: number;
  /** Other calls need it, so it is never refused because too many are pending. */
  readonly isNeeded?: boolean;
}

/** A call without an answer. */
export class CallEnded extends NotDone {
  /** How often it was sent and may have had an effect. */
  readonly tries: number;
  /** A member has refused it, and others would, too. Otherwise the caller has stopped waiting. */
  readonly isRefused: boolean;

  constructor(reason: string, message: string, tries: number, isRefused = false) {
    super(reason, message);
    this.tries = tries;
    this.isRefused = isRefused;
  }
}

interface Waiting {
  readonly request: Request;
  readonly deadline: number;
  /** See `CallEnded`. */
  tries: number;
  /** The member that is connected has it. */
  isSent: boolean;
  /** It is sent again at this time; 0 if that isn't necessary. */
  retryAt: number;
  /** How often a member couldn't do it yet. */
  delays: number;
  /** The only answer, or the end of several. */
  readonly done: (value: unknown) => void;
  /** One of several answers. */
  readonly item: (value: unknown) => void;
  readonly failed: (error: NotDone | Refused) => void;
}

const UNSENT = { tries: 0, isSent: false, retryAt: 0, delays: 0 } as const;

/** How many calls may be pending. The rest is refused, as the cluster can't keep up. */
const CALLS_MAX = 10_000;
/** How long closing waits for pending calls. */
const SETTLE_MS = 2000;
/** Until the member is asked again, at least. */
const RETRY_MS = 50;
/** That time doubles so often. Otherwise a busy member would only refuse calls. */
const DOUBLINGS_MAX = 4;
/** Minimum time between two looks at the deadlines. */
const LOOK_MS = 10;
const OVERLOADED = "overloaded";
/** This copy of a command came too early (sessions-4), but an earlier one may still count. */
export const OUTSIDE = "outside";
/** The member can't do it now, and another one couldn't either. */
const DELAYS: readonly string[] = [OVERLOADED, "old-members", OUTSIDE];

export class Calls {
  readonly link: MemberLink;
  readonly clock: Clock;
  readonly #random: () => number;
  readonly #alarm: Alarm;
  /** By number, oldest first. */
  readonly #waiting = new Map<number, Waiting>();
  /** Those that have one answer. */
  #single = 0;
  #onSettled: () => void = () => {};
  #lastId = 0;
  #isClosed = false;

  constructor(options: MemberLinkOptions) {
    this.clock = options.clock;
    this.#random = options.random;
    this.#alarm = new Alarm(options.clock, () => this.#look());
    this.link = new MemberLink(options, {
      connected: () => this.#sendAll(),
      received: (packet) => this.#onPacket(packet),
      isWaiting: () => this.#single > 0,
    });
  }

  /**
   * Resolves with the answer. Rejects with `CallEnded`. May reach several members, so the request
   * must be harmless when repeated.
   */
  call(request: Request, { signal, timeoutMs, isNeeded }: Patience): Promise<unknown> {
    return new Promise((resolve, reject) => {
      if (signal?.aborted === true) throw new CallEnded("aborted", "Aborted before it began", 0);
      if (this.#single >= CALLS_MAX && isNeeded !== true) {
        const message = `${CALLS_MAX} calls of this client are waiting: call less often`;
        throw new CallEnded(OVERLOADED, message, 0);
      }
      const onAbort = (): void =>
        this.#giveUp(id, "aborted", "Aborted while waiting for an answer");
      const end = (): void => {
        this.#single--;
        if (this.#single === 0) this.#onSettled();
        signal?.removeEventListener("abort", onAbort);
      };
      signal?.addEventListener("abort", onAbort);
      this.#single++;
      const id = this.#add({
        request,
        deadline: this.clock.now() + timeoutMs,
        ...UNSENT,
        item: () => {},
        done: (value) => {
          end();
          resolve(value);
        },
        failed: (error) => {
          end();
          reject(error);
        },
      });
    });
  }

  /**
   * Yields the answers to a call that has several, until the signal fires or the member ends them.
   * After a lost connection, `request` says where to go on. `accept` sees each answer as soon as it
   * arrives, and may drop it.
   */
  async *follow<T>(
    request: Request,
    accept: (value: T) => boolean,
    signal: Signal | undefined,
  ): AsyncGenerator<T, void, undefined> {
    const arrivals = new Arrivals<T>();
    const id = this.#add({
      request,
      deadline: Number.POSITIVE_INFINITY,
      ...UNSENT,
      done: () => arrivals.finish(),
      failed: (error) => arrivals.end(error),
      item: (value) => {
        if (accept(value as T)) arrivals.add(value as T);
        else this.link.send(encodePacket(id, "more"));
      },
    });
    const release = (): void => {
      signal?.removeEventListener("abort", onAbort);
      this.#drop(id);
    };
    // The reader may never ask for the next answer.
    const onAbort = (): void => {
      arrivals.end();
      release();
    };
    signal?.addEventListener("abort", onAbort);
    if (signal?.aborted === true) onAbort();
    try {
      for (;;) {
        const next = await arrivals.next();
        if (next === undefined) return;
        yield next;
        if (arrivals.isEmpty) this.link.send(encodePacket(id, "more"));
      }
    } finally {
      release();
    }
  }

  /** Sends what couldn't be sent before. */
  sendNew(): void {
    if (!this.link.isConnected) return;
    for (const [id, waiting] of this.#waiting) if (!waiting.isSent) this.#send(id, waiting);
  }

  /** Resolves when no call waits for its answer, but after two seconds at the latest. */
  async settled(): Promise<void> {
    if (this.#single === 0) return;
    await new Promise<void>((resolve) => {
      const timer = this.clock.setTimer(SETTLE_MS, resolve);
      this.#onSettled = () => {
        timer.cancel();
        resolve();
      };
    });
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const id of this.#waiting.keys()) this.#giveUp(id, "closed", "The client was closed");
    this.#alarm.stop();
    this.link.close();
  }

  #add(waiting: Waiting): number {
    const id = ++this.#lastId;
    this.#waiting.set(id, waiting);
    if (this.#isClosed) this.#giveUp(id, "closed", "The client was closed");
    else if (this.link.isConnected) this.#send(id, waiting);
    this.#alarm.by(waiting.deadline);
    return id;
  }

  #send(id: number, waiting: Waiting): void {
    const request = waiting.request(waiting.tries);
    waiting.isSent = request !== undefined;
    if (request === undefined) return;
    const packet = encodeLimited(id, ...request);
    if (packet === undefined) {
      this.#waiting.delete(id);
      const message = "The call has more than 16 MiB: send less at a time";
      waiting.failed(new CallEnded("too-large", message, waiting.tries, true));
      return;
    }
    waiting.tries++;
    waiting.retryAt = 0;
    this.link.send(packet);
  }

  /** Another member answers now. */
  #sendAll(): void {
    for (const [id, waiting] of this.#waiting) this.#send(id, waiting);
  }

  #onPacket([id, word, ...content]: Packet): void {
    const waiting = this.#waiting.get(id);
    // Late answers to calls that were given up.
    if (waiting === undefined) return;
    if (word === "item") waiting.item(content[0]);
    else if (word === "later") this.#later(id, waiting, String(content[0]), String(content[1]));
    else {
      this.#waiting.delete(id);
      if (word === "done") waiting.done(content[0]);
      else {
        const [reason, message] = content.map(String) as [string, string];
        const isSaidNo = reason === REFUSED;
        waiting.failed(
          isSaidNo ? new Refused(message) : new CallEnded(reason, message, waiting.tries, true),
        );
      }
    }
  }

  #later(id: number, waiting: Waiting, reason: string, message: string): void {
    if (!DELAYS.includes(reason)) {
      this.link.leave(message);
      return;
    }
    if (reason !== OUTSIDE) waiting.tries--;
    const longest = RETRY_MS * 2 ** Math.min(++waiting.delays, DOUBLINGS_MAX);
    waiting.retryAt = this.clock.now() + (longest * (1 + this.#random())) / 2;
    // Without an answer to the last try, it wouldn't be certain that nothing was done.
    if (waiting.retryAt + RETRY_MS > waiting.deadline) this.#giveUp(id, reason, message);
    else this.#alarm.by(waiting.retryAt);
  }

  /** The caller no longer wants the answer. */
  #drop(id: number): void {
    if (this.#waiting.delete(id)) this.link.send(encodePacket(id, "cancel"));
  }

  #giveUp(id: number, reason: string, message: string): void {
    const waiting = this.#waiting.get(id);
    if (waiting === undefined) return;
    this.#drop(id);
    waiting.failed(new CallEnded(reason, message, waiting.tries));
  }

  /** Looks for deadlines that have passed, and for calls to send again. */
  #look(): void {
    const now = this.clock.now();
    let next = Number.POSITIVE_INFINITY;
    for (const [id, waiting] of this.#waiting) {
      if (waiting.deadline <= now) {
        this.#giveUp(id, "no-answer", this.#whyLate());
        continue;
      }
      if (waiting.retryAt > 0 && waiting.retryAt <= now) {
        waiting.retryAt = 0;
        if (this.link.isConnected) this.#send(id, waiting);
      }
      next = Math.min(next, waiting.deadline, waiting.retryAt || waiting.deadline);
    }
    if (next !== Number.POSITIVE_INFINITY) this.#alarm.by(Math.max(next, now + LOOK_MS));
  }

  #whyLate(): string {
    const { member, trouble } = this.link;
    if (member !== undefined) return `${member} hasn't answered in time`;
    return `No member can be reached: ${trouble}`;
  }
}
