/**
 * The calls of a client that wait for answers. They go to whichever member the client is connected
 * to, and again to the next one if the connection breaks.
 */

import { LARGE_BYTES } from "@holdfast/raft";
import type { Clock, Signal } from "@holdfast/replica";
import { Alarm, backoffMs, SlotMap, TIMEOUT_MS, withoutStack } from "@holdfast/replica";
import { Refused } from "../errors.ts";
import { type CallOptions, Deadline } from "../waiting/deadline.ts";
import { lacksKeys } from "../waiting/old-members.ts";
import { isBusy, OLD_MEMBERS, OUTSIDE, OVERLOADED, SUPERSEDED } from "../waiting/retry.ts";
import { latch, settles } from "../waiting/signals.ts";
import { answersTo, type FollowedCall } from "./followed-call.ts";
import { FormerMembers } from "./former-members.ts";
import { Hedges } from "./hedges.ts";
import { HeldWrite, isNoSpace } from "./held-write.ts";
import type { MemberLinkOptions } from "./link-events.ts";
import { MemberLink } from "./member-link.ts";
import { MovePolicy, ROUND_TRIP_MS_MAX } from "./move-policy.ts";
import { Mover } from "./mover.ts";
import {
  EXPIRED,
  encodeLimited,
  encodePacket,
  KEYED_RUN,
  LOST,
  type Packet,
  REFUSED,
  TOO_MANY_WATCHES,
} from "./packets.ts";
import { CallEnded, type Request, ResultAwaited, Waiting } from "./waiting-call.ts";

export interface CallsOptions extends MemberLinkOptions {
  /** What else is known about the member, for the detail of a call that has no answer. */
  readonly whereabouts?: () => string;
  /** Whether a call waits for a rollout if the member's machine lacks its name. Default: no. */
  readonly awaitsNames?: () => boolean;
}

/** How many calls may be pending. The rest is refused, as the cluster can't keep up. */
export const CALLS_MAX = 10_000;
/** How long closing waits for pending calls. */
const SETTLE_MS = 2000;
/** Until the member is asked again, at least. */
const RETRY_MS = 50;
const RETRY_MS_MAX = 800;
/** Minimum time between two looks at the deadlines. */
const LOOK_MS = 10;

export class Calls {
  readonly link: MemberLink;
  readonly clock: Clock;
  readonly #options: CallsOptions;
  readonly #alarm: Alarm;
  readonly #hedges: Hedges;
  readonly #formers: FormerMembers;
  readonly #policy: MovePolicy;
  readonly #held: HeldWrite;
  readonly #mover: Mover;
  /** By number, oldest first. */
  readonly #waiting = new SlotMap<number, Waiting>();
  /** Those that have one answer. */
  #single = 0;
  #onSettled: () => void = () => {};
  #lastId = 0;
  #hasReportedWatches = false;
  #isClosed = false;
  /** How calls end once the client is closed. */
  #ending: readonly [reason: string, message: string] = ["closed", "The client was closed"];

  constructor(options: CallsOptions) {
    this.#options = options;
    this.clock = options.clock;
    this.#policy = new MovePolicy(options.clock);
    this.#held = new HeldWrite(options.clock);
    this.#alarm = new Alarm(options.clock, () => this.#look());
    this.link = new MemberLink(options, {
      connected: () => this.#sendAll(),
      received: (packet) => {
        const refused = isNoSpace(packet) ? this.#waiting.get(packet[0]) : undefined;
        if (refused !== undefined) this.#policy.noteLackOfSpace(refused);
        this.#onPacket(packet);
      },
      isWaiting: () => this.#single > 0,
      isInUse: () => this.#waiting.size > 0,
      offered: (isUrgent) => this.#mover.onOffer(isUrgent),
      receivedFromOffer: (packet) => this.#mover.move?.heard(packet),
      withdrawn: () => this.#mover.move?.giveUp(),
      retired: (line) => this.#mover.retire(line),
    });
    this.#formers = new FormerMembers(options.clock, (packet) => this.#onOtherAnswer(packet));
    this.#mover = new Mover(this, this.#waiting, this.#policy, this.#formers, {
      sendAll: () => this.#sendAll(),
      received: (packet) => this.#onPacket(packet),
    });
    this.#hedges = new Hedges(options, this.link, {
      copyOf: (id) => this.#copyOf(id),
      answered: (packet) => this.#onOtherAnswer(packet),
    });
  }

  /**
   * Resolves with the answer. Rejects with `CallEnded`. May reach several members, so the request
   * must be harmless when repeated. `isNeeded`: other calls wait for it, so it is never refused
   * because too many are pending. The callbacks are those of `Waiting`.
   */
  call(
    request: Request,
    options: CallOptions,
    isNeeded = false,
    onPutOff?: () => void,
    onRestart?: () => void,
  ): Promise<unknown> {
    const { signal, timeoutMs = TIMEOUT_MS, hedgeMs } = options;
    return new Promise((resolve, reject) => {
      if (signal?.aborted === true) throw new CallEnded("aborted", "Aborted before it began", 0);
      if (this.#single >= CALLS_MAX && !isNeeded) throw tooManyCalls();
      const id = ++this.#lastId;
      if (hedgeMs === undefined && !isNeeded) this.#noteOrdered(id);
      const waiting = new Waiting(request, this.clock.now() + timeoutMs, resolve, reject);
      if (hedgeMs !== undefined) waiting.hedgeAt = this.#policy.queuedSince + hedgeMs;
      waiting.isNeeded = isNeeded;
      waiting.onPutOff = onPutOff;
      waiting.onRestart = onRestart;
      if (signal) this.#listen(id, waiting, signal);
      this.#single++;
      this.#mover.move?.hold(timeoutMs);
      this.link.noteCall();
      this.#add(id, waiting);
    });
  }

  /**
   * Yields the answers to a call that has several, until the signal fires or the member ends them.
   * After a lost connection, `request` says where to go on. `accept` sees each answer as soon as it
   * arrives, and may drop it. `wasBusy` says whether the reader has taken time for its last answer.
   */
  follow<T>(
    request: Request,
    accept: (value: T) => boolean,
    signal: Signal | undefined,
    wasBusy?: () => boolean,
  ): AsyncGenerator<T, void, undefined> {
    const begin = (waiting: Waiting): FollowedCall => {
      const id = ++this.#lastId;
      return {
        start: () => this.#add(id, waiting),
        noteItem: () => this.#policy.noteItem(),
        askForMore: (...details) => this.link.send(encodePacket(id, "more", ...details)),
        drop: () => this.#drop(id),
      };
    };
    return answersTo(request, begin, { accept, signal, wasBusy });
  }

  /** Sends what couldn't be sent before. */
  sendNew(): void {
    if (!this.link.isConnected || this.#isClosed) return;
    for (const [id, waiting] of this.#waiting) if (!waiting.isSent) this.#send(id, waiting);
  }

  /**
   * Takes back the commands that the member has put off, because their session has ended. The
   * member keeps their turns, so they would run before earlier commands that start again.
   */
  recallPutOff(): void {
    for (const [id, waiting] of this.#waiting) {
      if (waiting.onRestart === undefined || waiting.delays === 0 || waiting.tries > 0) continue;
      this.link.send(encodePacket(id, "cancel"));
      this.#restart(id, waiting);
    }
  }

  /** Resolves when no call waits for its answer, but after two seconds at the latest. */
  async settled(waitMs: number = SETTLE_MS): Promise<void> {
    const limit = new Deadline(this.clock, { timeoutMs: Math.min(waitMs, SETTLE_MS) });
    if (this.#single > 0) {
      const { opened, open } = latch();
      this.#onSettled = open;
      await settles(this.clock, opened, limit);
    }
    const drained = this.#formers.drained();
    if (drained !== undefined) await settles(this.clock, drained, limit);
  }

  /** With a `failure`, open and later calls end with that error as their detail. */
  close(failure?: Error): void {
    if (this.#isClosed) return;
    if (failure !== undefined) this.#ending = ["failed", failure.message];
    this.#isClosed = true;
    this.#mover.move?.giveUp();
    for (const id of this.#waiting.keys()) this.#giveUp(id, ...this.#ending);
    this.#alarm.stop();
    this.#hedges.close();
    this.#formers.close();
    this.link.close();
  }

  #listen(id: number, waiting: Waiting, signal: Signal): void {
    const onAbort = (): void => this.#giveUp(id, "aborted", "Aborted while waiting for an answer");
    signal.addEventListener("abort", onAbort);
    waiting.release = () => signal.removeEventListener("abort", onAbort);
  }

  #add(id: number, waiting: Waiting): void {
    this.#waiting.set(id, waiting);
    if (this.#isClosed) this.#giveUp(id, ...this.#ending);
    else if (this.link.isConnected) this.#send(id, waiting);
    this.#alarm.by(Math.min(waiting.deadline, waiting.hedgeAt));
  }

  #remove(id: number, waiting: Waiting): void {
    this.#waiting.take(id);
    this.#policy.endUpload(id);
    this.#hedges.delete(id);
    this.#formers.delete(id);
    waiting.release?.();
    if (waiting.item === undefined && --this.#single === 0) this.#onSettled();
  }

  #send(id: number, waiting: Waiting): void {
    const now = this.clock.now();
    // The alarm ends a call whose deadline has passed.
    const maySend = this.#mover.move === undefined && now < waiting.deadline;
    const request = maySend ? waiting.request(waiting.tries) : undefined;
    waiting.isSent = request !== undefined;
    if (request === undefined) return;
    const packet = encodeLimited([id, ...request]);
    if (packet === undefined) {
      this.#remove(id, waiting);
      const message = "The call has more than 16 MiB: send less at a time";
      waiting.failed(new CallEnded("too-large", message, waiting.tries, true));
      return;
    }
    if (this.#held.take(id) !== undefined) waiting.wasRefused = true;
    waiting.tries++;
    waiting.retryAt = 0;
    waiting.sentAt = now;
    if (packet.length > LARGE_BYTES && !waiting.item) this.#policy.noteUpload(id, waiting);
    this.link.send(packet);
  }

  #copyOf(id: number): Uint8Array | undefined {
    const waiting = this.#waiting.get(id);
    const request = waiting?.request(waiting.tries);
    if (waiting === undefined || request === undefined) return undefined;
    waiting.tries++;
    return encodeLimited([id, ...request]);
  }

  /** The answer has come by a hedged request, or from a former member. */
  #onOtherAnswer(packet: Packet): void {
    const [id] = packet;
    if (this.#waiting.get(id) === undefined) return;
    this.link.send(encodePacket(id, "cancel"));
    // The link would take the client for idle, and stay with a silent member.
    this.link.probe();
    this.#onPacket(packet);
  }

  /** Another member answers now. */
  #sendAll(): void {
    for (const [id, waiting] of this.#waiting) this.#send(id, waiting);
  }

  #onPacket(packet: Packet): void {
    const [id, word, first, second] = this.#orLater(packet);
    const waiting = this.#waiting.get(id);
    // Late answers to calls that were given up.
    if (waiting === undefined) return;
    if (this.#mover.move !== undefined && waiting.item !== undefined) {
      this.#mover.move.keep(packet);
      return;
    }
    if (word === "item") waiting.item?.(first);
    else if (word === "later") this.#later(id, waiting, String(first), String(second));
    else if (isNoSpace(packet)) this.#onNoSpace(waiting, packet);
    else this.#finish(waiting, packet);
    if (word === "later") this.#mover.move?.giveUp();
    else this.#mover.move?.answered(id);
  }

  #onNoSpace(waiting: Waiting, refusal: Packet): void {
    if (this.#held.hold(waiting, refusal, this.link.behindMs)) {
      this.#policy.endUpload(refusal[0]);
      this.#alarm.by(waiting.retryAt);
    } else this.#finish(waiting, refusal);
  }

  #noteOrdered(id: number): void {
    // A held write must not take effect after this call, so it fails with its refusal now.
    this.#endHold();
    this.#held.lastOrderedId = id;
  }

  /** Fails the held write with its refusal. With `id`, it does so only if that call is held. */
  #endHold(id?: number): void {
    const refusal = this.#held.take(id);
    const waiting = refusal && this.#waiting.get(refusal[0]);
    if (refusal !== undefined && waiting !== undefined) this.#finish(waiting, refusal);
  }

  #finish(waiting: Waiting, packet: Packet): void {
    const [id, word, first, second] = packet;
    if (waiting.wasRefused) waiting.tries--;
    // A command that was sent more than once may have been carried out (sessions-11).
    if (word === "refused" && first === EXPIRED && waiting.tries === 1 && waiting.onRestart) {
      this.#restart(id, waiting);
      if (this.link.isConnected) this.#send(id, waiting);
      return;
    }
    const late = word === "refused" && first === LOST ? this.#formers.lateAnswer(id) : undefined;
    this.#remove(id, waiting);
    if (waiting.item === undefined) this.#policy.noteAnswer(waiting.sentAt);
    if (word === "done") waiting.done(first);
    else if (first === REFUSED) waiting.failed(new Refused(String(second)));
    else if (late !== undefined)
      waiting.failed(new ResultAwaited(String(second), waiting.tries, late));
    else waiting.failed(new CallEnded(String(first), String(second), waiting.tries, true));
  }

  /** The command counts as not sent. It keeps its place, so no later call is sent before it. */
  #restart(id: number, waiting: Waiting): void {
    this.#policy.endUpload(id);
    this.#formers.delete(id);
    Object.assign(waiting, { tries: 0, delays: 0, retryAt: 0, isSent: false, wasRefused: false });
    waiting.onRestart?.();
  }

  /** A member with the old code can't know that a name is new, and refuses the call. */
  #orLater(packet: Packet): Packet {
    const [id, word, reason, message] = packet;
    if (word !== "refused") return packet;
    if (reason === "unknown-call" && String(message).includes(KEYED_RUN))
      return [id, "later", OLD_MEMBERS, lacksKeys().message];
    if (reason !== "unknown-name" || this.#options.awaitsNames?.() !== true) return packet;
    return [id, "later", OLD_MEMBERS, `${message}: restart the processes that have older code`];
  }

  #later(id: number, waiting: Waiting, reason: string, message: string): void {
    // A hedged copy may have reached this same member. Leaving it would send all calls again.
    const mayCount = reason === OUTSIDE || reason === SUPERSEDED;
    if (!isBusy(reason) && !mayCount) {
      this.link.leave(message, reason);
      return;
    }
    if (!mayCount) waiting.tries--;
    const now = this.clock.now();
    waiting.retryAt = now + backoffMs(this.clock, RETRY_MS, RETRY_MS_MAX, ++waiting.delays);
    // Without an answer to the last try, it wouldn't be certain that nothing was done.
    const answerMs = RETRY_MS + 2 * Math.min(now - waiting.sentAt, ROUND_TRIP_MS_MAX);
    // A superseded call waits until its deadline, as the copy that replaced it may be answered.
    const isTooLate = reason !== SUPERSEDED && waiting.retryAt + answerMs > waiting.deadline;
    if (isTooLate) this.#giveUp(id, reason, message);
    else this.#alarm.by(waiting.retryAt);
    if (reason === OLD_MEMBERS) waiting.onPutOff?.();
    if (message !== TOO_MANY_WATCHES || this.#hasReportedWatches) return;
    this.#hasReportedWatches = true;
    this.#options.observe?.({ kind: "too-many-watches" });
  }

  /** The caller no longer wants the answer. */
  #drop(id: number): void {
    const waiting = this.#waiting.get(id);
    if (waiting === undefined) return;
    this.#remove(id, waiting);
    const cancel = encodePacket(id, "cancel");
    this.link.send(cancel);
    if (this.#mover.move === undefined || !waiting.isSent) return;
    if (waiting.item === undefined) {
      // It may still be on its way to the log, and later commands must not overtake it.
      this.#mover.move.giveUp();
      return;
    }
    this.link.sendToOffer(cancel);
    this.#mover.move.answered(id);
  }

  #giveUp(id: number, reason: string, message: string, detail?: string): void {
    this.#endHold(id);
    const waiting = this.#waiting.get(id);
    if (waiting === undefined) return;
    this.#drop(id);
    waiting.failed(new CallEnded(reason, message, waiting.tries, false, detail));
    // A call that waits for its next try has had an answer.
    if (!waiting.isSent || waiting.retryAt > 0 || this.#isClosed) return;
    this.#policy.noteAbandoned(waiting.sentAt);
    if (this.#policy.areCallsFailing) this.link.noteTimeouts();
  }

  /** Looks for deadlines that have passed, and for calls to send again. */
  #look(): void {
    const now = this.clock.now();
    let next = Number.POSITIVE_INFINITY;
    for (const [id, waiting] of this.#waiting) {
      if (waiting.deadline <= now) {
        this.#giveUp(id, "no-answer", ...this.whyLate);
        continue;
      }
      if (waiting.retryAt > 0 && waiting.retryAt <= now) {
        waiting.retryAt = 0;
        if (this.link.isConnected) this.#send(id, waiting);
      }
      if (waiting.hedgeAt <= now) {
        waiting.hedgeAt = Number.POSITIVE_INFINITY;
        this.#hedges.add(id);
      }
      next = Math.min(next, waiting.deadline, waiting.hedgeAt, waiting.retryAt || waiting.deadline);
    }
    if (next !== Number.POSITIVE_INFINITY) this.#alarm.by(Math.max(next, now + LOOK_MS));
  }

  /** Why a call has no answer. */
  get whyLate(): readonly [message: string, detail: string] {
    const { member, trouble } = this.link;
    const { whereabouts } = this.#options;
    const more = whereabouts === undefined ? "" : `; ${whereabouts()}`;
    if (member === undefined) return ["No member can be reached", `${trouble}${more}`];
    return ["The member hasn't answered in time", `it is at ${member}${more}`];
  }
}

export function tooManyCalls(): CallEnded {
  const message = `${CALLS_MAX} calls of this client are waiting: call less often`;
  return withoutStack(() => new CallEnded(OVERLOADED, message, 0));
}
