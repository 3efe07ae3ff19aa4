/**
 * Brings the commands of clients into the log, each in the session of its client (thesis §6.3). The
 * clients number them, and send them again after a failure, also to other members. So here it is
 * enough to do the best for each, and to report what its entry comes to (sessions-12).
 */

import { type Index, isCount, leaderOf, NO_NODE, type NodeId, type Term } from "@holdfast/raft";
import type { Signal } from "../basics/machine.ts";
import { NotCommittedError, type NotCommittedReason } from "../errors.ts";
import { Chain, Link } from "../pending/chain.ts";
import { PairMap } from "../pending/pair-map.ts";
import type { Clock } from "../ports.ts";
import type { Answer, OpenCommand, Sessions, SessionWatcher } from "../sessions/sessions.ts";
import type { Core } from "../turn/core.ts";
import type { ForwardResponse } from "../wire/forward-packets.ts";
import { type CommandId, type ServiceCommand, withAfter } from "../wire/service-command.ts";
import { Alarm } from "./alarm.ts";
import { CHECK_INTERVAL_MS, type InternalCallOptions, TIMEOUT_MS } from "./call-options.ts";
import { type LogEntrance, RefusalPause, resendAt, sendToLeader } from "./resends.ts";
import { SessionOrders } from "./session-orders.ts";
import { withoutStack } from "./without-stack.ts";

/** What a client can ask for: a session, or something in it. */
export type ClientCommand = Exclude<ServiceCommand, { kind: "tick" | "skip" | "format" }>;

/**
 * `forgotten`: the session has ended, and this node has missed entries since it was asked. So an
 * earlier copy may have been applied. After `expired` it certainly wasn't.
 */
export type ClientAnswer<R> =
  | Answer<R>
  | { readonly kind: "opened"; readonly session: Index }
  | { readonly kind: "forgotten" };

interface Pending<R> {
  /** What is sent. After a `refusal`, this settles the command that the client has asked for. */
  command: ClientCommand;
  /** The call ends with this error, unless the log shows that an earlier copy was applied. */
  refusal?: NotCommittedError;
  readonly deadline: number;
  /** It is sent again at this time, unless there is a reason to earlier. */
  retryAt: number;
  /** How often it was sent. */
  tries: number;
  /** This node has skipped entries since it was asked, and may have missed the command. */
  isMissed: boolean;
  /** Its number among those of its session that keep their order. */
  inOrder: Link<number> | undefined;
  readonly end: (answer: ClientAnswer<R> | NotCommittedError) => void;
}

/** What this node knows about the commands that were sent before. */
interface Known<R> extends LogEntrance {
  readonly sessions: Pick<Sessions<R>, "clientOf" | "answerTo" | "format">;
}

/** What is sent with each command, at most. */
const OVERHEAD_BYTES = 32;

export class ClientCommands<R> implements SessionWatcher<R> {
  /** @internal Whether turns must call `retry` although the leader is the same. */
  hasWork = false;
  readonly #core: Core;
  readonly #known: Known<R>;
  readonly #countMax: number;
  readonly #alarm: Alarm;
  readonly #pending = new Chain<Pending<R>>();
  #pendingBytes = 0;
  /** By session and number; requests for a session by client and count. */
  readonly #inSessions = new PairMap<Pending<R>>();
  readonly #opening = new PairMap<Pending<R>>();
  /** The last term in which this node has heard of a leader. */
  #ledTerm: Term = 0;
  /** Nothing is sent during it, so that no command overtakes one that was refused. */
  readonly #pause: RefusalPause;
  /** One lost packet makes all later ones early, but needs only one repetition. */
  readonly #repetitions: RefusalPause;
  readonly #orders = new SessionOrders();
  #ended: NotCommittedError | undefined;

  /** @internal */
  constructor(core: Core, clock: Clock, known: Known<R>, countMax: number) {
    this.#core = core;
    this.#known = known;
    this.#pause = new RefusalPause(core);
    this.#repetitions = new RefusalPause(core);
    this.#countMax = countMax;
    this.#alarm = new Alarm(clock, () => this.#onAlarm());
  }

  get size(): number {
    return this.#pending.size;
  }

  /** @internal What `propose` would reject with now, because too many commands are pending. */
  get overload(): NotCommittedError | undefined {
    if (this.#pending.size < this.#countMax) return undefined;
    const message = `Too many commands of clients are pending (${this.#countMax})`;
    return new NotCommittedError("overloaded", message, this.#core.raft.config.heartbeatMs);
  }

  /** The client that has opened this session; undefined if it isn't known here. */
  clientOf(session: Index): number | undefined {
    return this.#known.sessions.clientOf(session);
  }

  /**
   * Brings a command into the log, in the session of its client, and resolves with what it has come
   * to. After `NotCommittedError` it may still be applied: the client must send it again under the
   * same number, to any node, or settle it. Rejects with `TypeError` if a field is invalid.
   */
  propose(
    command: ClientCommand,
    { signal, timeoutMs = TIMEOUT_MS, isOrdered = false }: InternalCallOptions = {},
  ): Promise<ClientAnswer<R>> {
    return new Promise((resolve, reject) => {
      // The command is encoded in a later turn, where a bad field would stop the replica.
      if (!isWhole(command)) throw new TypeError("The command has a missing or invalid field");
      const refusal = this.#refusalOf(command, signal);
      if (refusal !== undefined) throw refusal;
      const isOpen = command.kind === "open";
      const known = !isOpen && this.#answerTo(command, isOrdered);
      if (known) return resolve(known);
      const map = isOpen ? this.#opening : this.#inSessions;
      const first = isOpen ? command.client : command.session;
      const second = isOpen ? command.nth : command.seq;
      // The client has given up the earlier request, or the connection on which it has sent it.
      const earlier = map.get(first, second);
      const inOrder = isOrdered ? this.#enterOrder(first, second, earlier) : undefined;
      refuse(earlier, "superseded", "The client has sent the command again");
      const onAbort = (): void => refuse(pending, "aborted", "The client has given up");
      signal?.addEventListener("abort", onAbort);
      const end: Pending<R>["end"] = (answer) => {
        if (this.#pending.delete(link)) this.#pendingBytes -= bytesOf(pending.command);
        map.delete(first, second);
        this.#leaveOrder(pending);
        signal?.removeEventListener("abort", onAbort);
        if (answer instanceof NotCommittedError) reject(answer);
        else if (answer.kind === "void" && pending.refusal) reject(pending.refusal);
        else resolve(answer);
      };
      const deadline = this.#core.now() + timeoutMs;
      const pending: Pending<R> = {
        command,
        deadline,
        retryAt: 0,
        tries: 0,
        isMissed: false,
        inOrder,
        end,
      };
      const link = new Link(pending);
      this.#pending.add(link);
      this.#pendingBytes += bytesOf(command);
      map.set(first, second, pending);
      this.#alarm.by(deadline);
      // Everything that arrives in one turn is sent together.
      this.hasWork = true;
      this.#core.requestTurn();
    });
  }

  /** Sends what is new, and what the last leader may have lost. */
  retry(): void {
    this.hasWork = this.#pending.size > 0;
    if (!this.hasWork) return;
    const { raft } = this.#core;
    const leader = leaderOf(raft);
    if (leader === NO_NODE) return;
    if (this.#ledTerm !== raft.term) this.#repeatAll();
    this.#ledTerm = raft.term;
    const now = this.#core.now();
    let batch: Pending<R>[] = [];
    let bytes = 0;
    for (const pending of this.#pending.filter(({ retryAt }) => retryAt <= now)) {
      if (now < this.#pause.until) return;
      batch.push(pending);
      bytes += OVERHEAD_BYTES + bytesOf(pending.command);
      if (bytes < raft.config.messageBytesMax) continue;
      this.#send(batch, bytes, leader);
      batch = [];
      bytes = 0;
    }
    if (batch.length > 0) this.#send(batch, bytes, leader);
    this.hasWork = now < this.#pause.until;
  }

  /** Unanswered requests to `peer` are probably lost. */
  lost(peer: NodeId): void {
    if (peer === leaderOf(this.#core.raft)) this.#repeatAll();
  }

  /** The leader can't take this command. */
  refused({ session, seq, from, reason }: ForwardResponse): void {
    if (reason === "early") {
      if (this.#repetitions.tryToBegin()) this.#repeat(({ inOrder }) => inOrder !== undefined);
      return;
    }
    const pending = this.#inSessions.get(session, seq);
    if (pending === undefined) return;
    if (reason === "too-large") {
      this.#tooLarge(pending, `The command exceeds commandBytesMax of member ${from}`);
    } else if (from === leaderOf(this.#core.raft)) {
      pending.retryAt = this.#pause.begin();
      this.#alarm.by(pending.retryAt);
      this.hasWork = true;
    }
  }

  opened(session: Index, { client, nth }: OpenCommand): void {
    this.#opening.get(client, nth)?.end({ kind: "opened", session });
  }

  answered({ session, seq }: CommandId, answer: Answer<R>): void {
    if (this.#pending.size === 0) return;
    const pending = this.#inSessions.get(session, seq);
    if (pending === undefined) return;
    if (answer.kind !== "expired") {
      pending.end(answer);
      return;
    }
    // One that was lost would otherwise start again after later ones (sessions-15).
    const mustFollow = ({ command, inOrder }: Pending<R>): boolean =>
      inOrder !== undefined && command.kind !== "open" && command.session === session;
    for (const one of this.#pending.filter((other) => other === pending || mustFollow(other)))
      one.end(one.isMissed ? { kind: "forgotten" } : answer);
  }

  /** A snapshot has replaced the state and the sessions. It may have the answers. */
  restored(sessions: Pick<Sessions<R>, "answerTo">): void {
    for (const pending of this.#pending) {
      const { command } = pending;
      const answer = command.kind === "open" ? undefined : sessions.answerTo(command);
      if (answer === undefined) {
        pending.isMissed = true;
        this.hasWork = true;
        pending.retryAt = 0;
      } else {
        pending.end(answer);
      }
    }
  }

  /** Rejects everything, pending and new. Clients then ask another member. */
  end(reason: "closed" | "failed", message: string): void {
    this.#ended = new NotCommittedError(reason, message);
    this.#alarm.stop();
    for (const pending of this.#pending) refuse(pending, reason, message);
  }

  #refusalOf(command: ClientCommand, signal: Signal | undefined): NotCommittedError | undefined {
    const { commandBytesMax } = this.#core.raft.config;
    if (this.#ended !== undefined) return this.#ended;
    if (signal?.aborted === true)
      return new NotCommittedError("aborted", "Aborted before it began");
    const bytes = bytesOf(command);
    if (bytes > commandBytesMax) {
      const message = `The command has ${bytes} bytes, commandBytesMax is ${commandBytesMax}`;
      return new NotCommittedError("too-large", message);
    }
    return this.overload;
  }

  /**
   * A client that has sent a command once takes a refusal for certain. But if this node has sent it
   * twice, a leader with a higher limit may have appended the other copy. So the command is settled
   * first (sessions-9).
   */
  #tooLarge(pending: Pending<R>, message: string): void {
    const { command, tries } = pending;
    // Settling is never too large, so this is a late refusal of an earlier copy.
    if (command.kind !== "apply") return;
    const refusal = withoutStack(() => new NotCommittedError("too-large", message));
    if (tries <= 1) {
      pending.end(refusal);
      return;
    }
    const { session, seq, floor } = command;
    this.#pendingBytes -= bytesOf(command);
    pending.command = { kind: "settle", session, seq, floor };
    pending.refusal = refusal;
    this.#leaveOrder(pending);
    pending.retryAt = 0;
    this.hasWork = true;
    this.#core.requestTurn();
  }

  /** An ordered command learns at once that its session has ended, before any later one can. */
  #answerTo(place: CommandId, isOrdered: boolean): Answer<R> | undefined {
    const { sessions } = this.#known;
    const hasEnded =
      isOrdered && place.session <= this.#core.raft.applied && !sessions.clientOf(place.session);
    return hasEnded ? { kind: "expired" } : sessions.answerTo(place);
  }

  /** A command that is sent again keeps the place of its earlier copy. */
  #enterOrder(session: Index, seq: number, earlier: Pending<R> | undefined): Link<number> {
    const link = earlier?.inOrder ?? this.#orders.add(session, seq);
    if (earlier !== undefined) earlier.inOrder = undefined;
    return link;
  }

  #leaveOrder(pending: Pending<R>): void {
    const { command, inOrder } = pending;
    if (inOrder !== undefined && command.kind !== "open")
      this.#orders.delete(command.session, inOrder);
    pending.inOrder = undefined;
  }

  #send(batch: readonly Pending<R>[], bytes: number, leader: NodeId): void {
    const isChecked = leader !== this.#core.raft.config.id;
    const commands = batch.map(({ command, inOrder }) => {
      const after = isChecked ? inOrder?.previous?.value : undefined;
      return after === undefined || command.kind !== "apply" ? command : withAfter(command, after);
    });
    const isSent = sendToLeader(this.#core, this.#known, commands, leader);
    const retryAt = isSent
      ? resendAt(this.#core, batch, bytes, this.#pendingBytes)
      : this.#pause.begin();
    for (const pending of batch) {
      pending.retryAt = retryAt;
      if (isSent) pending.tries++;
    }
    this.#alarm.by(retryAt);
  }

  #repeatAll(): void {
    this.#pause.end();
    this.#repeat(() => true);
  }

  #repeat(isLost: (pending: Pending<R>) => boolean): void {
    for (const pending of this.#pending.filter(isLost)) pending.retryAt = 0;
    this.hasWork = true;
    this.#core.requestTurn();
  }

  #onAlarm(): void {
    const now = this.#core.now();
    let next = Number.POSITIVE_INFINITY;
    for (const pending of this.#pending) {
      const { deadline, retryAt } = pending;
      if (deadline <= now) {
        refuse(pending, "no-leader", "No leader has carried out the command within the timeout");
      } else {
        next = Math.min(next, deadline, retryAt > now ? retryAt : deadline);
      }
    }
    if (this.#pending.size === 0) return;
    this.#alarm.by(Math.max(next, now + CHECK_INTERVAL_MS));
    this.hasWork = true;
    this.#core.requestTurn();
  }
}

function refuse<R>(
  pending: Pending<R> | undefined,
  reason: NotCommittedReason,
  message: string,
): void {
  pending?.end(withoutStack(() => new NotCommittedError(reason, message)));
}

function isWhole(command: ClientCommand): boolean {
  return command.kind === "open"
    ? isCount(command.client) && isCount(command.nth) && isCount(command.ttlMs)
    : isCount(command.session) &&
        isCount(command.seq) &&
        isCount(command.floor) &&
        (command.kind === "apply"
          ? ArrayBuffer.isView(command.command)
          : command.kind === "settle");
}

function bytesOf(command: ClientCommand): number {
  return command.kind === "apply" ? command.command.length : 0;
}
