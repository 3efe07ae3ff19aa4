/**
 * Finds out who is behind the DNS name. In each round a replica looks the name up, and asks the
 * addresses in the answer `who`. One of them turns out to be its own.
 *
 * An address alone proves little: DNS caches are late, and a pod of another deployment may have
 * inherited it. So replicas act only on neighbors, which have each other in their answers.
 */

import { CallError, JoinedSignal, type OperatorRequest } from "@holdfast/library";
import type { Clock, Timer } from "@holdfast/replica";
import { messageOf } from "@holdfast/replica";
import { isWho, type Who } from "./who.ts";

export interface SurveyOptions {
  readonly clock: Clock;
  /**
   * Resolves with the addresses of the name as `ip:port`, and with none if the name doesn't exist.
   * Rejects if DNS fails or takes too long.
   */
  readonly lookUp: () => Promise<readonly string[]>;
  /** The address of this replica, if it is known without DNS. */
  readonly address?: string | undefined;
  /** Whether this replica listens at an address of the name. Default: only at `address`. */
  readonly listensAt?: (address: string) => boolean;
}

export interface SurveyParts {
  /** Rejects with `CallError`. */
  readonly call: (address: string, request: OperatorRequest) => Promise<unknown>;
  /** See `Who.token`. */
  readonly token: number;
  /** Whether this earlier answer still holds, so that its sender needn't be asked again. */
  readonly isCurrent: (who: Who) => boolean;
  readonly onRound: () => void;
}

/** What has come back from an address. A release without discovery refuses, as does a list. */
export type Reply =
  | { readonly kind: "answered"; readonly address: string; readonly who: Who }
  | { readonly kind: "refused"; readonly address: string }
  | { readonly kind: "silent"; readonly address: string; readonly why: string };

export interface Round {
  /** Why DNS has not answered. Then there are no replies. */
  readonly failure: string | undefined;
  /** One for each address in the answer of DNS. */
  readonly replies: readonly Reply[];
  /** When the first address was asked. */
  readonly askedAt: number;
  readonly endedAt: number;
}

const PAUSE_MS = 2000;
const REPLY_MS = 3000;
/** A process that was paused for longer knows nothing until its next round. */
const CURRENT_MS = 30_000;
const CALLS_MAX = 32;

export class Survey {
  /** The address of this replica; empty until it has found out. */
  address: string;
  /** The addresses that DNS has last given, sorted. */
  answer: readonly string[] = [];
  readonly #options: SurveyOptions;
  #round: Round | undefined;
  #answers: readonly Who[] = [];
  #waiters: (() => void)[] = [];
  #timer: Timer | undefined;
  /** Ends the calls in flight. */
  #calls: JoinedSignal | undefined;
  #isClosed = false;

  constructor(options: SurveyOptions) {
    this.#options = options;
    this.address = options.address ?? "";
  }

  /** The last whole round; undefined before the first, or if it is outdated. */
  get round(): Round | undefined {
    const round = this.#round;
    return round && this.#options.clock.now() - round.endedAt <= CURRENT_MS ? round : undefined;
  }

  /** The other replicas that have answered, each once. Some may belong to other deployments. */
  get answers(): readonly Who[] {
    return this.round === undefined ? [] : this.#answers;
  }

  /**
   * The replicas that are in the answer of this one, and have this one in theirs (discovery-2).
   * Each must be in its own answer too: two pods of different deployments may have swapped their
   * addresses, and then the outdated answer of each has the other.
   */
  get neighbors(): readonly Who[] {
    const own = this.address;
    return this.answers.filter(({ address, answer }) =>
      [own, address].every((one) => this.isInDns(one) === true && answer.includes(one)),
    );
  }

  /** The addresses of members that have a list, or run a release without discovery. */
  get refusing(): readonly string[] {
    const replies = this.round?.replies ?? [];
    return replies.flatMap(({ kind, address }) => (kind === "refused" ? address : []));
  }

  /** Where one of `answers` came from. Its sender may not know its address yet. */
  sourceOf(who: Who): string {
    return (
      this.round?.replies.find((one) => "who" in one && one.who === who)?.address ?? who.address
    );
  }

  /** Whether the address is known to be this replica's, even if nothing answers there. */
  isOwn(address: string): boolean {
    return address === this.address || this.#options.listensAt?.(address) === true;
  }

  /** Undefined while DNS doesn't answer. */
  isInDns(address: string): boolean | undefined {
    const { round } = this;
    if (round === undefined || round.failure !== undefined) return undefined;
    return round.replies.some((one) => one.address === address);
  }

  /** The addresses of the name, also before the first round. Rejects like `lookUp`. */
  async addresses(): Promise<readonly string[]> {
    return this.round === undefined ? await this.#options.lookUp() : this.answer;
  }

  start(parts: SurveyParts): void {
    this.#schedule(0, parts);
  }

  /** Resolves at the end of a round that begins after this call, or when the survey is closed. */
  next(): Promise<void> {
    if (this.#isClosed) return Promise.resolve();
    return new Promise((resolve) => this.#waiters.push(resolve));
  }

  close(): void {
    this.#isClosed = true;
    this.#round = undefined;
    this.#timer?.cancel();
    this.#calls?.fire();
    for (const resolve of this.#waiters.splice(0)) resolve();
  }

  #schedule(delayMs: number, parts: SurveyParts): void {
    this.#timer = this.#options.clock.setTimer(delayMs, () => void this.#run(parts));
  }

  async #run(parts: SurveyParts): Promise<void> {
    const waiting = this.#waiters.length;
    const failure = await this.#lookUp();
    const askedAt = this.#options.clock.now();
    const { answer } = this;
    const replies: Reply[] = [];
    for (let at = 0; at < answer.length && !this.#isClosed; at += CALLS_MAX) {
      replies.push(...(await this.#askAll(answer.slice(at, at + CALLS_MAX), parts)));
    }
    if (this.#isClosed) return;
    // With IPv4 and IPv6, a replica answers at two addresses. It keeps the one that it has.
    const own = replies.filter((one) => "who" in one && one.who.token === parts.token);
    if (own.every(({ address }) => address !== this.address)) {
      this.address = own[0]?.address ?? this.address;
    }
    const all = replies.flatMap((one) => ("who" in one && !own.includes(one) ? one.who : []));
    this.#answers = [...new Map(all.map((who) => [who.token, who])).values()];
    this.#round = { failure, replies, askedAt, endedAt: this.#options.clock.now() };
    this.#schedule(PAUSE_MS, parts);
    for (const resolve of this.#waiters.splice(0, waiting)) resolve();
    parts.onRound();
  }

  /** Resolves with the reason if DNS fails. The last addresses may be those of others by now. */
  async #lookUp(): Promise<string | undefined> {
    try {
      this.answer = [...new Set(await this.#options.lookUp())].sort();
      return undefined;
    } catch (error) {
      this.answer = [];
      return messageOf(error);
    }
  }

  async #askAll(addresses: readonly string[], parts: SurveyParts): Promise<readonly Reply[]> {
    const signal = new JoinedSignal();
    this.#calls = signal;
    const limit = this.#options.clock.setTimer(REPLY_MS, () => signal.fire());
    const ended = new Promise<void>((resolve) => signal.addEventListener("abort", () => resolve()));
    const neighbors = this.neighbors;
    const replies = addresses.map((address): Reply | Promise<Reply> => {
      const last = this.round?.replies.find((one) => one.address === address);
      const isKnown = last?.kind === "answered" && parts.isCurrent(last.who);
      if (isKnown && (last.who.token === parts.token || neighbors.includes(last.who))) return last;
      const silent: Reply = { kind: "silent", address, why: "no answer in time" };
      const asked = replyTo(address, parts.call(address, { call: "who", signal }));
      return Promise.race([asked, ended.then(() => silent)]);
    });
    return await Promise.all(replies).finally(() => limit.cancel());
  }
}

async function replyTo(address: string, call: Promise<unknown>): Promise<Reply> {
  try {
    const who = await call;
    if (isWho(who)) return { kind: "answered", address, who };
    return { kind: "silent", address, why: "its answer can't be read" };
  } catch (error) {
    const isRefused = error instanceof CallError && error.code === "CALL_REFUSED";
    if (isRefused) return { kind: "refused", address };
    return { kind: "silent", address, why: messageOf(error).replace(`${address}: `, "") };
  }
}
