/**
 * The connections to members that a client has left while calls were open there.
 *
 * The client sends those calls to its new member at once. If a command was already applied, that
 * member answers from the session, which doesn't keep large results. Then only the former member
 * can still deliver the result, at the moment when it applies the command itself. So its connection
 * stays open until those calls have ended.
 */

import type { Clock, Timer } from "@holdfast/replica";
import type { Line, LineEvents } from "./line.ts";
import { decodePacket, encodePacket, type Packet, SIGN_OF_LIFE } from "./packets.ts";

const CHECK_MS = 5000;
/** After this many checks without any bytes, the member counts as dead. */
const SILENT_CHECKS_MAX = 3;
/**
 * A member may stay behind forever, and `Unknown.outcome` has no deadline. So a connection lasts
 * at most this much longer than the deadlines of its calls.
 */
const LINGER_MS = 60_000;

/** Resolves with the packet `done` of a former member, or with undefined if none will come. */
export type LateAnswer = Promise<Packet | undefined>;

interface Former {
  readonly line: Line;
  /** The calls that this member may still answer. */
  readonly ids: Set<number>;
  readonly endsAt: number;
  silentChecks: number;
  timer?: Timer;
}

export class FormerMembers {
  readonly #clock: Clock;
  readonly #onAnswer: (packet: Packet) => void;
  readonly #formers = new Set<Former>();
  /** By call: the answers that only a former member can give. */
  readonly #awaited = new Map<number, (packet: Packet | undefined) => void>();
  #onDrained: () => void = () => {};

  /** `onAnswer` gets the results that arrive before the new member has answered. */
  constructor(clock: Clock, onAnswer: (packet: Packet) => void) {
    this.#clock = clock;
    this.#onAnswer = onAnswer;
  }

  /** Takes over the line, and returns its listener. `deadlines` has the open calls, by number. */
  keep(line: Line, deadlines: ReadonlyMap<number, number>): Omit<LineEvents, "opened"> {
    const endsAt =
      [...deadlines.values()].reduce((a, b) => Math.max(a, b), this.#clock.now()) + LINGER_MS;
    const former: Former = { line, ids: new Set(deadlines.keys()), endsAt, silentChecks: 0 };
    this.#formers.add(former);
    this.#checkLater(former);
    return {
      arriving: () => {
        former.silentChecks = 0;
      },
      received: (bytes) => {
        if (bytes.length > 0) this.#onPacket(former, decodePacket(bytes));
      },
      closed: () => this.#close(former),
    };
  }

  /** The new member lacks the result of this call. Undefined if no former member has the call. */
  lateAnswer(id: number): LateAnswer | undefined {
    if (!this.#has(id)) return undefined;
    return new Promise((resolve) => this.#awaited.set(id, resolve));
  }

  /** The call has ended. Former members are told to drop it, unless its late answer is awaited. */
  delete(id: number): void {
    if (this.#formers.size === 0 || this.#awaited.has(id)) return;
    for (const former of this.#formers) {
      if (!former.ids.delete(id)) continue;
      if (former.ids.size > 0) former.line.send(encodePacket(id, "cancel"));
      else this.#close(former);
    }
  }

  /** Resolves when no late answer is awaited any more. Undefined if none is now. */
  drained(): Promise<void> | undefined {
    if (this.#awaited.size === 0) return undefined;
    return new Promise((resolve) => {
      this.#onDrained = resolve;
    });
  }

  close(): void {
    for (const former of this.#formers) this.#close(former);
  }

  #has(id: number): boolean {
    return [...this.#formers].some(({ ids }) => ids.has(id));
  }

  /** Only results count. The new member decides whether a call is refused or sent again. */
  #onPacket(former: Former, packet: Packet | undefined): void {
    if (packet === undefined) {
      this.#close(former);
      return;
    }
    const [id, word] = packet;
    if (!former.ids.delete(id)) return;
    if (former.ids.size === 0) this.#close(former);
    if (word !== "done") this.#giveUpIfLast(id);
    else if (this.#awaited.has(id)) this.#resolve(id, packet);
    else this.#onAnswer(packet);
  }

  #giveUpIfLast(id: number): void {
    if (this.#awaited.has(id) && !this.#has(id)) this.#resolve(id, undefined);
  }

  #resolve(id: number, packet: Packet | undefined): void {
    this.#awaited.get(id)?.(packet);
    this.#awaited.delete(id);
    this.delete(id);
    if (this.#awaited.size === 0) this.#onDrained();
  }

  #checkLater(former: Former): void {
    former.timer = this.#clock.setTimer(CHECK_MS, () => {
      if (++former.silentChecks > SILENT_CHECKS_MAX || this.#clock.now() >= former.endsAt) {
        this.#close(former);
        return;
      }
      former.line.send(SIGN_OF_LIFE);
      this.#checkLater(former);
    });
  }

  #close(former: Former): void {
    if (!this.#formers.delete(former)) return;
    former.timer?.cancel();
    former.line.close();
    for (const id of former.ids) this.#giveUpIfLast(id);
    former.ids.clear();
  }
}
