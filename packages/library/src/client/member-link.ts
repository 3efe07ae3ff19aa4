/**
 * Keeps a client connected to one member, whichever works. Members pass commands on to the leader,
 * so following it only saves time: a second connection goes there, and may replace the first.
 * `rebalancer.ts` decides when to dial such a connection, and `failure-detector.ts` when a silent
 * member counts as lost.
 */

import type { Timer } from "@holdfast/replica";
import { backoffMs } from "@holdfast/replica";
import { AddressBook, NEXT_MS } from "./address-book.ts";
import {
  ATTEMPT_MS_MAX,
  type Attempt,
  attemptAt,
  isBetter,
  isDialDue,
  isUrgent,
  type Purpose,
} from "./attempt.ts";
import { FailureDetector } from "./failure-detector.ts";
import type { LinkEvents, MemberLinkOptions } from "./link-events.ts";
import { Outages } from "./outages.ts";
import {
  CLIENT_PROTOCOL,
  decodePacket,
  encodePacket,
  type Packet,
  SIGN_OF_LIFE,
  TOO_OLD,
  WRITE_PROTOCOL,
} from "./packets.ts";
import { type LinkState, Rebalancer } from "./rebalancer.ts";
import { Strangers } from "./strangers.ts";

/** A connection that waits in the queue of a busy member is kept for this long (overload-8). */
const LATE_MS_MAX = 300_000;
/** Before a second try. */
const PAUSE_MS = 25;
const PAUSE_MS_MAX = 2000;
const CLOSING_PAUSE_MS_MAX = 300;
/** After a restore, the cluster has a new id, as it may lack what this client has seen. */
const FOREIGN =
  "it belongs to another cluster: if yours was restored from a backup, restart this program; " +
  "otherwise take the address out of `members`";
/** A client that finds its member through a directory has no `members` to correct. */
const REPLACED =
  "it belongs to another cluster: if the directory was restored, moved or emptied, " +
  "restart this program";
const SILENT = "it doesn't answer any more";

export class MemberLink {
  readonly #options: MemberLinkOptions;
  readonly #events: LinkEvents;
  readonly #addresses: AddressBook;
  #lookUp: MemberLinkOptions["lookUp"];
  /** The next members to try. */
  #next: string[] = [];
  readonly #attempts = new Set<Attempt>();
  #current: Attempt | undefined;
  /** To a better member, from its welcome until the client moves or stays. */
  #offer: Attempt | undefined;
  readonly #rebalancer: Rebalancer;
  readonly #detector: FailureDetector;
  /** Why each member can't be used: for people, and as a reason if there is one. */
  readonly #problems = new Map<string, readonly [why: string, reason: string | undefined]>();
  /** 0 until a member has said it. Then it never changes. */
  #clusterId = 0;
  /** Failures in a row. */
  #failures = 0;
  #pauseMsMax = PAUSE_MS_MAX;
  #dialing: Timer | undefined;
  /** The member is silent, so all are dialed. It may only be slow, and still answer first. */
  #isInDoubt = false;
  readonly #outages: Outages;
  readonly #strangers = new Strangers();
  #isClosed = false;

  constructor(options: MemberLinkOptions, events: LinkEvents) {
    this.#options = options;
    this.#events = events;
    this.#lookUp = options.lookUp;
    this.#addresses = new AddressBook(options.members, options.random);
    this.#outages = new Outages(options.clock);
    this.#rebalancer = new Rebalancer(options, this.#addresses, {
      current: () => this.#current,
      seek: (address, purpose) => this.#seek(address, purpose),
      state: () => this.#state(),
    });
    this.#detector = new FailureDetector(options.clock, {
      isWaiting: () => events.isWaiting(),
      isAtHealthyLeader: () => this.#current?.leader === true && this.#failures === 0,
      ping: () => this.send(SIGN_OF_LIFE),
      lost: () => this.#doubt(),
      checked: () => {
        if (events.isInUse()) this.#rebalancer.look();
      },
    });
    this.#beginRound();
    this.#dialIn(0);
  }

  get isConnected(): boolean {
    return this.#current !== undefined;
  }

  /** The member that serves this client. */
  get member(): string | undefined {
    return this.#current?.address;
  }

  /** All members that are known. */
  get members(): readonly string[] {
    return this.#addresses.members;
  }

  /** The addresses to dial, in order, to reach another member. */
  get alternatives(): readonly string[] {
    return this.#addresses.alternativesTo(this.member);
  }

  /** For how long the member that serves this client has said that it is behind. */
  get behindMs(): number {
    const now = this.#options.clock.now();
    return now - (this.#current?.behindSince ?? now);
  }

  get clusterId(): number {
    return this.#clusterId;
  }

  /** Why there is no connection, in one sentence. */
  get trouble(): string {
    const problems = Array.from(this.#problems, ([address, [why]]) => `${address}: ${why}`);
    return problems.length === 0 ? "no member has answered yet" : problems.join("; ");
  }

  /** The reasons in `trouble`: a `LineFault`, or why a member has passed a call on. */
  get troubleReasons(): readonly string[] {
    return [...this.#problems.values()].flatMap(([, reason]) => reason ?? []);
  }

  /** Does nothing without a connection. */
  send(packet: Uint8Array): void {
    this.#current?.line?.send(packet);
  }

  /** A call is made, which may be a reason to dial a better member. */
  noteCall(): void {
    this.#rebalancer.noteCall();
  }

  /** Calls run out of time, which is a reason to dial the leader. */
  noteTimeouts(): void {
    this.#rebalancer.noteTimeouts();
  }

  /** Between `offered` and `move`. */
  sendToOffer(packet: Uint8Array): void {
    this.#offer?.line?.send(packet);
  }

  /** Takes the offered connection, and retires the other. */
  move(): void {
    if (this.#offer !== undefined) this.#adopt(this.#offer);
  }

  /** Closes the offered connection. */
  stay(): void {
    if (this.#offer !== undefined) this.#drop(this.#offer);
  }

  /** Asks the member for a sign of life. Without one, the connection soon counts as lost. */
  probe(): void {
    this.#detector.probe();
  }

  /** The member can't serve this client now, but another one may. */
  leave(why: string, reason?: string): void {
    if (this.#current !== undefined) this.#end(this.#current, why, reason);
    if (reason === "no-leader" && this.#outages.unserved(why))
      this.#options.observe?.({ kind: "unserved", why });
  }

  /** Replaces the given addresses, and accepts only this cluster there. Dials without a backoff. */
  redirect(
    given: readonly string[],
    clusterId: number,
    lookUp?: MemberLinkOptions["lookUp"],
  ): void {
    this.#lookUp ??= lookUp;
    const addresses = this.#addresses;
    addresses.listed = addresses.listed.filter(
      (one) => given.includes(one) || !addresses.given.includes(one),
    );
    addresses.given = given;
    this.#clusterId ||= clusterId;
    this.#failures = 0;
    if (this.#isClosed || this.isConnected) return;
    this.#problems.clear();
    this.#outages.reached();
    this.#next = [...new Set([...given, ...addresses.listed])];
    this.#findMore();
    this.#dialIn(0);
  }

  /** Shortens the backoff, or the client could miss a member that returns in its last seconds. */
  beginClosing(): void {
    this.#pauseMsMax = CLOSING_PAUSE_MS_MAX;
  }

  close(): void {
    this.#isClosed = true;
    this.#rebalancer.endEscape();
    this.#dialing?.cancel();
    this.#detector.stop();
    for (const attempt of this.#attempts) this.#drop(attempt);
    this.#current = undefined;
  }

  #state(): LinkState {
    if (this.#isInDoubt) return "in-doubt";
    if (this.#offer !== undefined) return "offered";
    return this.#attempts.size > 1 ? "dialing" : "quiet";
  }

  /** The dial waits for a timer, so that it doesn't delay the call that has caused it. */
  #seek(address: string, purpose: Purpose): void {
    const attempt = attemptAt(address, purpose);
    this.#attempts.add(attempt);
    attempt.patience = this.#options.clock.setTimer(0, () => this.#dial(attempt));
  }

  /** Any member will do from now on, so the search for a better one ends. */
  #stopSeeking(): void {
    this.#rebalancer.endEscape();
    for (const one of this.#attempts) if (one.purpose && one !== this.#current) this.#drop(one);
    this.#events.withdrawn();
  }

  #dialNext(): void {
    this.#dialing?.cancel();
    if (this.#isClosed || (this.#current !== undefined && !this.#isInDoubt)) return;
    const address = this.#takeNext();
    if (address !== undefined) {
      this.#dial(attemptAt(address));
      this.#dialIn(NEXT_MS);
      return;
    }
    for (const one of this.#attempts)
      if (one !== this.#current && one.lateSince === undefined) return;
    this.#retire();
    this.leave(SILENT);
    const replacement = this.#strangers.replacementAt(this.#addresses.given);
    if (replacement !== undefined) this.#options.onReplaced?.(replacement);
    if (this.#isClosed) return;
    this.#noteTrouble();
    this.#beginRound();
    this.#failures++;
    this.#dialIn(this.#pauseMs());
  }

  /** Skips the addresses at which a late attempt still waits for its turn. */
  #takeNext(): string | undefined {
    for (let address = this.#next.shift(); address !== undefined; address = this.#next.shift()) {
      const open = [...this.#attempts].filter((one) => one.address === address);
      const isOfMember = this.#addresses.listed.includes(address);
      if (isDialDue(open, isOfMember, this.#options.clock.now())) return address;
    }
    return undefined;
  }

  #beginRound(): void {
    this.#strangers.clear();
    this.#next = this.#addresses.shuffled();
    this.#findMore();
  }

  /** A dial of a name reaches only its first address, which may be a replica that hasn't joined. */
  #findMore(): void {
    const add = (found: readonly string[]): void => {
      const { known } = this.#addresses;
      this.#addresses.found = found;
      this.#next.push(...found.filter((address) => !known.has(address)));
    };
    // The dial of the name says why DNS fails.
    this.#lookUp?.().then(add, () => {});
  }

  #pauseMs(): number {
    return backoffMs(this.#options.clock, PAUSE_MS, this.#pauseMsMax, this.#failures);
  }

  #dialIn(delayMs: number): void {
    this.#dialing?.cancel();
    this.#dialing = this.#options.clock.setTimer(delayMs, () => this.#dialNext());
  }

  #dial(attempt: Attempt): void {
    this.#attempts.add(attempt);
    this.#awaitAnswer(attempt);
    attempt.line = this.#options.dialer.dial(attempt.address, {
      opened: () => {
        this.#awaitAnswer(attempt);
        const { machineVersion } = this.#options;
        const own = machineVersion === undefined ? [] : ["client", machineVersion];
        attempt.line?.send(encodePacket(0, "hello", CLIENT_PROTOCOL, WRITE_PROTOCOL, ...own));
      },
      arriving: () => {
        if (attempt === this.#current) this.#heard();
        else attempt.listener?.arriving();
      },
      received: (bytes) =>
        attempt.listener ? attempt.listener.received(bytes) : this.#onBytes(attempt, bytes),
      closed: (why) => (attempt.listener ? attempt.listener.closed(why) : this.#end(attempt, why)),
    });
  }

  /** Each step of connecting has its time limit, so that a slow member gets through them all. */
  #awaitAnswer(attempt: Attempt): void {
    if (!this.#attempts.has(attempt)) return;
    attempt.patience?.cancel();
    attempt.patience = this.#options.clock.setTimer(ATTEMPT_MS_MAX, () => this.#onLate(attempt));
  }

  /**
   * A busy member accepts one connection in each turn of its event loop. A new dial would wait at
   * the end of that queue, so the attempt stays open. It counts as failed, and the next one begins.
   */
  #onLate(attempt: Attempt): void {
    const { address, line, purpose } = attempt;
    const why = line?.explain?.("no answer") ?? "no answer";
    if (purpose !== undefined || line?.isAccepted?.() !== true) {
      this.#end(attempt, why);
      return;
    }
    const { clock } = this.#options;
    attempt.lateSince ??= clock.now();
    attempt.patience = clock.setTimer(LATE_MS_MAX, () => this.#end(attempt, why));
    this.#problems.set(address, [why, undefined]);
    this.#dialNext();
  }

  #onBytes(attempt: Attempt, bytes: Uint8Array): void {
    if (!this.#attempts.has(attempt)) return;
    if (bytes.length === 0) {
      this.#failures = 0;
      return;
    }
    const packet = decodePacket(bytes);
    if (packet === undefined) {
      this.#end(attempt, "it has sent something that can't be read");
    } else if (packet[0] === 0) {
      this.#onNotice(attempt, packet);
    } else if (attempt === this.#offer) {
      this.#events.receivedFromOffer(packet);
    } else {
      if (packet[1] !== "later") this.#failures = 0;
      this.#events.received(packet);
    }
  }

  /** A packet that isn't an answer to a call. */
  #onNotice(attempt: Attempt, [, word, ...content]: Packet): void {
    if (word === "welcome") this.#onWelcome(attempt, content);
    else if (word === "members") this.#learn(attempt, content);
    else if (word === "refused") this.#end(attempt, String(content[0]));
  }

  #onWelcome(attempt: Attempt, [protocol, clusterId, ...view]: readonly unknown[]): void {
    if (Number(protocol) < WRITE_PROTOCOL) {
      this.#end(attempt, `it runs ${TOO_OLD}`);
      return;
    }
    if (clusterId === 0) {
      this.#end(attempt, "it hasn't joined its cluster yet");
      return;
    }
    if (this.#clusterId !== 0 && clusterId !== this.#clusterId) {
      const [, , , origin] = view;
      // A search for a better member isn't part of a round.
      if (!attempt.purpose) this.#strangers.note(attempt.address, origin === this.#clusterId);
      this.#end(attempt, this.#options.members.length === 0 ? REPLACED : FOREIGN);
      return;
    }
    this.#clusterId = Number(clusterId);
    this.#learn(attempt, view);
    if (this.#isInDoubt) {
      this.#retire();
      this.leave(SILENT);
    }
    if (this.#current === undefined) {
      this.#adopt(attempt);
      this.#events.connected();
    } else if (this.#offer === undefined && isBetter(attempt, this.#current)) {
      this.#offer = attempt;
      this.#events.offered(isUrgent(attempt));
    } else {
      // A load balancer may have chosen another member, or the news was old.
      this.#end(attempt, "it doesn't lead");
    }
  }

  #adopt(attempt: Attempt): void {
    this.#rebalancer.noteMember(attempt);
    this.#retire();
    this.#current = attempt;
    attempt.lateSince = undefined;
    attempt.patience?.cancel();
    this.#offer = undefined;
    this.#rebalancer.endEscape();
    this.#stopDialing();
    this.#outages.reached();
    this.#detector.start();
    this.#options.observe?.({ kind: "connected", member: attempt.address });
  }

  /** Keeps the line open when the client leaves, as a slow member may still answer its calls. */
  #retire(): void {
    if (this.#current?.line) this.#current.listener = this.#events.retired(this.#current.line);
  }

  #stopDialing(): void {
    for (const other of this.#attempts) if (other !== this.#current) this.#drop(other);
    this.#dialing?.cancel();
    this.#problems.clear();
    this.#strangers.clear();
    this.#isInDoubt = false;
  }

  /** The connection stays, as its calls would only be sent again and make the cluster slower. */
  #doubt(): void {
    if (this.#isInDoubt || this.#current === undefined) return;
    const { address } = this.#current;
    this.#stopSeeking();
    this.#isInDoubt = true;
    this.#next = [...this.alternatives, address];
    this.#dialNext();
  }

  #noteTrouble(): void {
    if (!this.#outages.unreached(Array.from(this.#problems.values(), ([why]) => why))) return;
    this.#options.observe?.({ kind: "trouble", why: this.trouble });
  }

  /** Members have moved, joined or left. The addresses in the options stay a last resort. */
  #learn(attempt: Attempt, [members, leader, isBehind]: readonly unknown[]): void {
    if (!Array.isArray(members)) return;
    this.#addresses.listed = members.filter((one) => typeof one === "string" && one !== "");
    attempt.leader = leader === true || this.members.find((address) => address === leader);
    attempt.behindSince =
      isBehind === true ? (attempt.behindSince ?? this.#options.clock.now()) : undefined;
    if (attempt !== this.#current) return;
    // Only catching up ends the round. Frequent news would otherwise cut every round short.
    if (attempt.behindSince === undefined) this.#rebalancer.endEscape();
    if (this.#events.isInUse()) this.#rebalancer.escapeIfBehind();
  }

  #end(attempt: Attempt, why: string, reason: string | undefined = attempt.line?.fault?.()): void {
    if (!this.#attempts.has(attempt)) return;
    const isOffer = attempt === this.#offer;
    this.#drop(attempt);
    if (isOffer) this.#events.withdrawn();
    if (attempt.purpose !== undefined && attempt !== this.#current) return;
    this.#problems.set(attempt.address, [why, reason]);
    if (attempt !== this.#current) {
      this.#dialNext();
      return;
    }
    this.#next = [...this.alternatives, attempt.address];
    this.#current = undefined;
    this.#isInDoubt = false;
    this.#options.observe?.({ kind: "disconnected", member: attempt.address, why });
    this.#detector.stop();
    this.#dialIn(this.#failures === 0 ? 0 : this.#pauseMs());
    this.#failures++;
    this.#stopSeeking();
  }

  #drop(attempt: Attempt): void {
    this.#attempts.delete(attempt);
    if (attempt === this.#offer) this.#offer = undefined;
    attempt.patience?.cancel();
    if (attempt.listener === undefined) attempt.line?.close();
  }

  #heard(): void {
    if (this.#isInDoubt) this.#stopDialing();
    this.#detector.heard();
  }
}
