/**
 * The session in which a client sends its commands. Each is carried out once, however often it has
 * to be sent, and to however many members (thesis §6.3, sessions-12).
 */

import { sometimes } from "@holdfast/raft";
import { messageOf, SESSION_WINDOW } from "@holdfast/replica";
import { NotDone, Unknown } from "../errors.ts";
import type { WindowSlot } from "../waiting/call-window.ts";
import { type CallOptions, type Deadline, noTimeout } from "../waiting/deadline.ts";
import { firesWithin, JoinedSignal, settles } from "../waiting/signals.ts";
import { CALLS_MAX, type Calls } from "./calls.ts";
import type { Pacing } from "./pacing.ts";
import { EXPIRED, LOST, REFUSED } from "./packets.ts";
import { type Call, CallEnded, type Request, ResultAwaited } from "./waiting-call.ts";

/** The command was settled, and never will be carried out (sessions-9). */
export const SETTLED = "settled";

/** Numbers of clients start here. Those below belong to the directories of members. */
export const CLIENT_MIN: number = 2 ** 48;
const CLIENT_END = 2 ** 53;
/** An idle client costs the members some memory for this long. */
const TTL_MS = 3_600_000;
/** For the calls that the client needs itself. */
const FOREVER = noTimeout(undefined);
/** How long a new session waits for the answers in the last one. A validator may take any time. */
const DRAIN = { timeoutMs: 1000 } as const;
/** Commands and writes leave the rest of the window to locks and renewals (sessions-4). */
const ORDERED_SPAN_MAX = SESSION_WINDOW - CALLS_MAX;

interface Session {
  readonly id: number;
  /** The numbers from here on are free. */
  next: number;
  /** The numbers without an answer. */
  readonly open: Set<number>;
  /** How many of them are writes of keys. */
  writes: number;
  /** Set while commands and writes wait for the floor to rise. It is called when that may be so. */
  onFree?: (() => void) | undefined;
  /** None below it is open. */
  floor: number;
  /** Set while the next session waits for this one. Fires when no number is open. */
  drained?: JoinedSignal;
}

/** The place of a command. */
interface Place {
  readonly session: Session;
  readonly seq: number;
  readonly isWrite: boolean;
}

export class ClientSession {
  readonly #calls: Calls;
  readonly #pacing: Pacing;
  /** A secret: who knows it can use the session. */
  readonly #client: number;
  #session: Session | undefined;
  /** The last session, from its end until the next one is used. */
  #expired: Session | undefined;
  #isOpening = false;
  /** Counts the sessions (sessions-1). */
  #nth = 0;

  constructor(calls: Calls, pacing: Pacing, random: () => number) {
    this.#pacing = pacing;
    this.#calls = calls;
    this.#client = CLIENT_MIN + Math.floor(random() * (CLIENT_END - CLIENT_MIN));
  }

  /** Has a member carry out a command. Rejects with `NotDone` or `Unknown`. */
  run(call: Call, options: CallOptions): Promise<unknown> {
    return this.#pacing.command(call, options, (deadline, slot) => this.#run(call, deadline, slot));
  }

  async #run(call: Call, deadline: Deadline, slot: WindowSlot | undefined): Promise<unknown> {
    for (let isFirst = true; ; isFirst = false) {
      let place: Place | undefined;
      let earlierTries = 0;
      // Takes its number when it is first sent, so that the numbers follow the order of sending.
      const request: Request = (tries) => {
        earlierTries = tries;
        if (tries === 0 && place !== undefined) {
          // No member has used the number. Others needn't wait for it (sessions-4).
          free(place);
          place = undefined;
        }
        place ??= this.#take(call[0]);
        return place && this.#packetOf(call, place);
      };
      const restart = (): void => {
        const left = place;
        place = undefined;
        this.#leave(left);
      };
      try {
        const answer = await this.#calls.call(request, deadline, false, slot?.free, restart);
        if (place !== undefined) free(place);
        return answer;
      } catch (error) {
        if (place === undefined) throw error;
        if (!(error instanceof CallEnded))
          return await this.#refused(place, error, earlierTries, deadline);
        if (!needsNewNumber(error, isFirst)) return await this.#ended(place, error, deadline, slot);
        free(place);
      }
    }
  }

  /** Usually rejects, but the command may turn out to have a result after all. */
  #ended(
    place: Place,
    ended: CallEnded,
    deadline: Deadline,
    slot: WindowSlot | undefined,
  ): Promise<unknown> {
    const { reason, isRefused, tries } = ended;
    if (reason === EXPIRED) this.#expire(place.session);
    if (ended instanceof ResultAwaited) return this.#lateResult(place, ended, deadline, slot);
    if (!isRefused || reason === EXPIRED || reason === LOST) throw this.#failureOf(place, ended);
    return this.#refused(place, ended, tries - 1, deadline);
  }

  /**
   * A member has said no before the log. A copy that was sent earlier may still count, as after a
   * move, so the command is settled first. If that copy was carried out, this resolves with its
   * result.
   */
  async #refused(
    place: Place,
    refusal: unknown,
    earlierTries: number,
    deadline: Deadline,
  ): Promise<unknown> {
    if (earlierTries <= 0) {
      free(place);
      throw refusal;
    }
    const reason = refusal instanceof CallEnded ? refusal.reason : REFUSED;
    const unknown = this.#unknown(place, new CallEnded(reason, messageOf(refusal), earlierTries));
    const outcome = unknown.outcome();
    if (!(await settles(this.#calls.clock, outcome, deadline))) throw unknown;
    return await outcome.catch((error) =>
      Promise.reject(error instanceof NotDone ? refusal : error),
    );
  }

  /** Rejects with the failure of the call, unless a former member sends its result in time. */
  async #lateResult(
    place: Place,
    ended: ResultAwaited,
    deadline: Deadline,
    slot: WindowSlot | undefined,
  ): Promise<unknown> {
    // The cluster is done with the command, so later ones must not wait for the slow member.
    free(place);
    slot?.free();
    const result = ended.result();
    if (await settles(this.#calls.clock, result, deadline)) return await result;
    const message = "Only a member that is behind can send the result: wait for it with outcome()";
    throw new Unknown(message, { cause: ended, outcome: () => result });
  }

  /** Undefined while there is no session, or no number for this kind of call. */
  #take(word: string): Place | undefined {
    const session = this.#session;
    if (session === undefined) {
      if (!this.#isOpening) void this.#open();
      return undefined;
    }
    if (word !== "execute" && this.#isFull(session)) return undefined;
    const seq = session.next++;
    const isWrite = word === "write";
    session.open.add(seq);
    session.writes += Number(isWrite);
    return { session, seq, isWrite };
  }

  /** A member would send such calls back one by one, and they would lose their order. */
  #isFull(session: Session): boolean {
    if (session.onFree !== undefined) return true;
    if (session.next - session.floor < ORDERED_SPAN_MAX) return false;
    if (session.next - floorOf(session) < ORDERED_SPAN_MAX) return false;
    let isDue = false;
    session.onFree = () => {
      if (isDue) return;
      isDue = true;
      this.#calls.clock.soon(() => {
        session.onFree = undefined;
        this.#calls.sendNew();
      });
    };
    return true;
  }

  #packetOf([word, ...args]: Call, { session, seq }: Place): Call {
    return [word, this.#client, session.id, seq, floorOf(session, seq), ...args];
  }

  /** Never rejects: it ends when the client is closed. */
  async #open(): Promise<void> {
    this.#isOpening = true;
    const nth = ++this.#nth;
    try {
      const id = await this.#calls.call(() => ["open", this.#client, nth, TTL_MS], FOREVER, true);
      if (this.#expired !== undefined) await this.#drain(this.#expired);
      this.#session = { id: Number(id), next: 1, open: new Set(), writes: 0, floor: 1 };
    } catch {
      // The commands that wait for it end by themselves.
    }
    this.#isOpening = false;
    this.#calls.sendNew();
  }

  /** The command certainly wasn't carried out at this place, and its session has ended. */
  #leave(place: Place | undefined): void {
    if (place === undefined) return;
    sometimes("clients: a session has ended, and a command starts in the next one");
    free(place);
    this.#expire(place.session);
  }

  /** No command is sent until the next session is open. They are then sent in their order. */
  #expire(session: Session): void {
    if (this.#session !== session) return;
    this.#session = undefined;
    this.#expired = session;
    this.#calls.recallPutOff();
    this.#calls.sendNew();
  }

  /** Waits for the commands in flight, since each finds out by itself that the session is over. */
  async #drain(session: Session): Promise<void> {
    this.#calls.recallPutOff();
    session.drained = new JoinedSignal();
    // A write of keys may wait for the disk, and later calls must not pass it.
    for (let mustWait = session.open.size > 0; mustWait; mustWait = session.writes > 0)
      await firesWithin(this.#calls.clock, session.drained, DRAIN);
    this.#calls.recallPutOff();
    this.#expired = undefined;
  }

  #failureOf(place: Place, ended: CallEnded): Error {
    const { reason, message, tries } = ended;
    if (reason === EXPIRED || reason === LOST) {
      free(place);
      return new Unknown(message, { cause: ended });
    }
    if (tries === 0) {
      free(place);
      return ended;
    }
    return this.#unknown(place, ended);
  }

  #unknown(place: Place, ended: CallEnded): Unknown {
    const outcome = this.#settle(place, ended);
    // Perhaps nobody asks for it.
    outcome.catch(() => {});
    return new Unknown(ended.message, { cause: ended, outcome: () => outcome });
  }

  /** Finds out what became of a command, and prevents it if it wasn't carried out (sessions-9). */
  #settle(place: Place, given: CallEnded): Promise<unknown> {
    return this.#calls
      .call(() => this.#packetOf(["settle"], place), FOREVER, true)
      .finally(() => free(place))
      .catch((error: CallEnded) =>
        error instanceof ResultAwaited ? error.result() : Promise.reject(outcomeOf(error, given)),
      );
  }
}

/** A write that `auth enable` has overtaken has used up its number. It gets one more. */
function needsNewNumber({ reason }: CallEnded, isFirst: boolean): boolean {
  return reason === SETTLED && isFirst;
}

/** Raises the floor to the lowest open number, but not above `seq`. */
function floorOf(session: Session, seq = session.next): number {
  while (session.floor < seq && !session.open.has(session.floor)) session.floor++;
  return session.floor;
}

/** The command needs no answer any more. */
function free({ session, seq, isWrite }: Place): void {
  if (session.open.delete(seq) && isWrite) session.writes--;
  session.onFree?.();
  if (session.open.size === 0) session.drained?.fire();
}

/** `given` is why the caller has stopped waiting. */
function outcomeOf(settled: CallEnded, given: CallEnded): Error {
  if (settled.reason !== SETTLED) return new Unknown(settled.message, { cause: settled });
  return new NotDone(given.reason, `Not carried out: ${given.message}`, { cause: given });
}
