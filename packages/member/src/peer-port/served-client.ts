/** One client of a member: its calls and watches, and the answers to them. */

import type { WatchEvent } from "@holdfast/kv";
import {
  CallError,
  CLIENT_PROTOCOL,
  decodePacket,
  encodeLimited,
  encodePacket,
  FAILED_CALL,
  isRefused,
  isRetryable,
  KEYED_RUN,
  type Leader,
  type Line,
  LOST,
  NotDone,
  type OperatorRequest,
  type Packet,
  REFUSED,
  SIGN_OF_LIFE,
  SMALL_BYTES,
  TOO_MANY_WATCHES,
  textOf,
  WRITE_PROTOCOL,
  withDetail,
} from "@holdfast/library";
import { assert } from "@holdfast/raft";
import { NotCommittedError, SlotMap } from "@holdfast/replica";
import { stopIfBug } from "../basics/guard.ts";
import { MembersError } from "../membership/members-error.ts";
import type { Guard } from "../peers/client-guard.ts";
import { keyCheckIn } from "../store/renewals/renewal-relay.ts";
import { valueBytes } from "../store/watch-reader.ts";
import { operatorCall } from "./calls.ts";
import { ClientAnswers } from "./client-answers.ts";
import type { ClientHost } from "./client-host.ts";
import { type Stage, UNCOUNTED_BYTES_MAX } from "./intake.ts";
import { OpenCall } from "./open-call.ts";

/**
 * Open calls of one client, of each kind. A client sends fewer calls with one answer than this. The
 * kinds count separately, so that a program's watches can't crowd out its writes and locks.
 */
const CALLS_MAX = 20_000;
const TOO_MANY: Readonly<Record<CallKind, string>> = {
  single: `More than ${CALLS_MAX} calls`,
  watch: TOO_MANY_WATCHES,
  internal: `More than ${CALLS_MAX} locks and schedules are waiting`,
};
/** Reads whose answers are made at a time. So a client that doesn't take them fills no memory. */
const READS_MAX = 64;
const READS: readonly string[] = ["ask", "range", "operate"];
/** They have no effect, so they are refused if auth is enabled while they wait. */
const QUERIES: readonly string[] = ["ask", "range"];
const COMMANDS: readonly string[] = ["run", KEYED_RUN, "write", "execute", "settle"];
const REMOVED = "This member was removed from the cluster: use another one";

/** `internal` is a watch on which a lock or a schedule depends. */
type CallKind = "single" | "watch" | "internal";

/** What a member tells its clients about the cluster. */
export interface View {
  readonly members: readonly string[];
  readonly leader: Leader;
  /** Clients should look for another member. They stay if they find no better one. */
  readonly isBehind?: boolean;
  /** Differs whenever the others do. */
  readonly key: string;
}

export class ServedClient {
  readonly #host: ClientHost;
  readonly #line: Line;
  readonly #guard: Guard;
  readonly #view: () => View;
  readonly #answers: ClientAnswers;
  /** Counts the bytes of the open calls of all clients. */
  readonly #memory: Stage | undefined;
  readonly #calls = new SlotMap<number, OpenCall>();
  /** How many of the calls are watches. */
  readonly #watches = { watch: 0, internal: 0 };
  #reads = 0;
  readonly #waitingReads = new SlotMap<number, OpenCall>();
  #lastLargeEvents: Promise<void> = Promise.resolve();
  /** What this client has added to `Member.unsent`. */
  #unsentBytes = 0;
  #isWelcome = false;
  #isOperator = false;
  /** What the client knows about the members and the leader. */
  #told = "";

  constructor(
    host: ClientHost,
    line: Line,
    isTrusted: boolean,
    guard: Guard,
    view: () => View,
    memory?: Stage,
  ) {
    this.#memory = memory;
    this.#view = view;
    this.#guard = guard;
    this.#host = host;
    this.#line = line;
    this.#answers = new ClientAnswers(host, isTrusted, guard);
  }

  received(bytes: Uint8Array): void {
    if (bytes.length === 0) {
      this.#line.send(SIGN_OF_LIFE);
      return;
    }
    const packet = decodePacket(bytes);
    if (packet === undefined) this.#refuse("The member can't read what the client sends");
    else if (packet[1] === "hello") this.#greet(packet);
    else if (this.#isWelcome) this.#onCall(packet, bytes.length);
    else this.#refuse("The client hasn't said which version of the protocol it speaks");
  }

  /** The line has ended. */
  closed(): void {
    for (const id of this.#calls.keys()) this.#calls.take(id)?.cancel();
  }

  /** Sends it if it is news to the client. */
  tell(view: View): void {
    const { key } = view;
    if (!this.#isWelcome || key === this.#told) return;
    this.#told = key;
    this.#line.send(encodePacket(0, "members", ...fieldsOf(view)));
  }

  /** This member can't follow the cluster, so it can't finish what the client waits for. */
  sendAway(why: string): void {
    for (const call of this.#calls.values()) {
      if (call.word === "operate" && !operatorCall(operatorRequest(call)).needsLeader) continue;
      this.#end(call, [call.id, "later", "no-leader", why]);
    }
  }

  /**
   * Ends the connection if this member must not serve its state. The client sends its calls to the
   * next member, which has the right answers to those that were applied. Operators stay.
   */
  turnAway(isOperator: boolean = this.#isOperator): boolean {
    const why = this.#whyNoClients;
    if (why === undefined || isOperator || !this.#isWelcome) return false;
    this.#refuse(why);
    this.closed();
    return true;
  }

  get #whyNoClients(): string | undefined {
    if (this.#host.isRemoved) return REMOVED;
    const { state, store } = this.#host.cluster?.store.quarantine ?? {};
    // If no other member serves the state either, clients stay for their locks and keys.
    return state?.isFinal === true ? store?.why : state?.why;
  }

  #greet([, , oldest, newest, role, machineVersion]: Packet): void {
    if (Number.isSafeInteger(machineVersion)) this.#answers.machineVersion = Number(machineVersion);
    // Operators are judged by their requests.
    this.#isOperator = role === "operator";
    const forbidden = this.#isOperator ? undefined : this.#guard();
    const refusal = this.#isOperator ? undefined : (forbidden ?? this.#whyNoClients);
    if (Number(oldest) > WRITE_PROTOCOL) {
      this.#refuse("This member is too old for the client: update it");
    } else if (!(Number(newest) >= CLIENT_PROTOCOL)) {
      this.#refuse("The client is too old for this member: update the client");
    } else if (refusal !== undefined) {
      // The client may know no other member.
      if (forbidden === undefined && this.#host.isRemoved) {
        this.#line.send(encodePacket(0, "members", this.#host.members, undefined));
      }
      this.#refuse(refusal);
    } else {
      const view = this.#view();
      const { clusterId, originId } = this.#host;
      const [members, leader, isBehind] = fieldsOf(view);
      const fields = originId ? [members, leader, isBehind, originId] : fieldsOf(view);
      this.#isWelcome = true;
      this.#told = view.key;
      const protocol = Math.min(Number(newest), WRITE_PROTOCOL);
      this.#line.send(encodePacket(0, "welcome", protocol, clusterId, ...fields));
    }
  }

  #refuse(why: string): void {
    this.#line.send(encodePacket(0, "refused", why));
    this.#line.close();
  }

  #onCall(packet: Packet, bytes: number): void {
    const [id, word] = packet;
    const open = this.#calls.get(id);
    if (this.turnAway()) return;
    if (word === "cancel") {
      this.#calls.take(id);
      open?.cancel();
      this.#answers.forget(id);
    } else if (word === "more") open?.more(Number(packet[2] ?? 1), packet[3] === true);
    else {
      // A client may send a call again.
      this.#calls.take(id)?.cancel();
      this.#begin(new OpenCall(id, word, packet.slice(2)), bytes);
    }
  }

  #begin(call: OpenCall, bytes: number): void {
    const [kind, watches] = [kindOf(call), this.#watches];
    const count =
      kind === "single" ? this.#calls.size - watches.watch - watches.internal : watches[kind];
    if (count >= CALLS_MAX) {
      this.#line.send(encodePacket(call.id, "later", "overloaded", TOO_MANY[kind]));
      return;
    }
    this.#calls.set(call.id, call);
    if (kind !== "single") {
      watches[kind]++;
      call.addEventListener("abort", () => watches[kind]--);
    } else if (bytes > UNCOUNTED_BYTES_MAX) {
      this.#memory?.hold(bytes);
      call.addEventListener("abort", () => this.#memory?.release(bytes));
    }
    if (READS.includes(call.word)) this.#inTurn(call);
    else void this.#answer(call);
  }

  /** A call that is canceled while it waits leaves the queue at once. */
  #inTurn(call: OpenCall): void {
    if (this.#reads < READS_MAX) {
      assert(this.#waitingReads.size === 0, "served client: a read overtakes one that waits");
      this.#reads++;
      void this.#answer(call, true);
      return;
    }
    // The other reads may be waiting for slow commands, and a holder can't (overload-7).
    if (call.word === "range" && keyCheckIn(call.args[0]) !== undefined) {
      void this.#answer(call);
      return;
    }
    this.#waitingReads.set(call.id, call);
    call.addEventListener("abort", () => this.#waitingReads.take(call.id));
  }

  #endRead(): void {
    assert(this.#reads > 0, "served client: more reads have ended than begun");
    const [next] = this.#waitingReads.size === 0 ? [] : this.#waitingReads.values();
    if (next === undefined) {
      this.#reads--;
      return;
    }
    this.#waitingReads.take(next.id);
    void this.#answer(next, true);
  }

  /** Never rejects. */
  async #answer(call: OpenCall, hasTurn = false): Promise<void> {
    const { id, word } = call;
    try {
      if (!this.#forbids(call)) {
        const answer = await this.#answers.to(call);
        if (isStream(answer)) await this.#stream(call, answer);
        else if (!QUERIES.includes(word) || !this.#forbids(call))
          this.#end(call, [id, "done", answer]);
      }
    } catch (error) {
      const { cluster } = this.#host;
      if (cluster !== undefined) stopIfBug(cluster.calls.replica, error);
      const { reason, message } = reasonOf(error);
      const isLater = isRetryable(reason);
      // A client puts this text into a message only if the call is refused, or the member is busy.
      const text = error instanceof NotDone && (isLater || word === "operate") && withDetail(error);
      this.#end(call, [id, isLater ? "later" : "refused", reason, text || message]);
    }
    if (!hasTurn) return;
    await this.#line.drained();
    this.#endRead();
  }

  async #stream(call: OpenCall, items: AsyncIterable<unknown>): Promise<void> {
    for await (const item of items) {
      if (!(await call.isWanted())) return;
      call.more(-1);
      const events = call.word === "events" ? (item as { events: WatchEvent[] }).events : [];
      const bytes = valueBytes(events);
      if (bytes > SMALL_BYTES) {
        // Watches share a value, but each packet is a copy. So they take turns at the line.
        this.#checkMemory();
        this.#lastLargeEvents = this.#lastLargeEvents.then(() => this.#line.drained());
        const value = events.findLast(({ kv }) => kv.value.length > 0)?.kv.value ?? events;
        await this.#hold(value, bytes, this.#lastLargeEvents);
      }
      if (call.aborted || this.#forbids(call)) return;
      this.#send(call, [call.id, "item", item]);
      // A watch must hold no values while it waits for its reader: neither these nor the next.
      events.length = 0;
      if (isOnDemand(call) && !(await call.isWanted())) return;
    }
    this.#end(call, [call.id, "done"]);
  }

  /** A client's own bytes count twice, so one that doesn't read leaves half to the others. */
  #checkMemory(): void {
    const unsent = this.#host.cluster?.unsent;
    if (unsent === undefined || unsent.heldBytes + this.#unsentBytes < unsent.bytesMax) return;
    throw new NotDone("overloaded", "Too many large answers wait for their clients: try again");
  }

  /** Counts the value as unsent, and returns `until`. */
  #hold(value: object, bytes: number, until: Promise<void>): Promise<void> {
    const unsent = this.#host.cluster?.unsent;
    if (unsent === undefined) return until;
    const before = unsent.heldBytes;
    const release = unsent.hold(value, bytes);
    const added = unsent.heldBytes - before;
    this.#unsentBytes += added;
    void until.then(() => {
      this.#unsentBytes -= added;
      release();
    });
    return until;
  }

  /** Ends the call and the connection if the guard says so. */
  #forbids(call: OpenCall): boolean {
    const why = this.#guard(operatorRequest(call));
    if (why === undefined) return false;
    this.#end(call, [call.id, "refused", "forbidden", why]);
    this.#refuse(why);
    return true;
  }

  #end(call: OpenCall, packet: Packet): void {
    // The client no longer waits for it.
    if (call.aborted) return;
    assert(this.#calls.get(call.id) === call, "served client: a replaced call wasn't canceled");
    this.#send(call, packet);
    this.#calls.take(call.id);
    call.cancel();
  }

  /** Throws `NotDone` if the packet is too large. A command has been carried out then. */
  #send({ word }: OpenCall, packet: Packet): void {
    if (this.turnAway(word === "operate")) return;
    const bytes = encodeLimited(packet);
    if (bytes === undefined) {
      const reason = COMMANDS.includes(word) ? LOST : "too-large";
      throw new NotDone(reason, "The answer has more than 16 MiB: ask for less");
    }
    const isLarge = bytes.length > SMALL_BYTES && (packet[1] === "done" || packet[1] === "item");
    // The client asks again after a pause, which is harmless unless the call has had an effect.
    if (isLarge && word !== "operate" && !COMMANDS.includes(word)) this.#checkMemory();
    this.#line.send(bytes);
    if (isLarge) void this.#hold(bytes, bytes.length, this.#line.drained());
  }
}

function fieldsOf({ members, leader, isBehind }: View): readonly unknown[] {
  return isBehind ? [members, leader, true] : [members, leader];
}

function kindOf({ word, args }: OpenCall): CallKind {
  if (word === "events") return args[2] === true ? "internal" : "watch";
  return word === "watch" ? "watch" : "single";
}

function operatorRequest({ word, args }: OpenCall): OperatorRequest | undefined {
  return word === "operate" ? (args[0] as OperatorRequest) : undefined;
}

/** Whether the next answer is computed only once the client wants it, so that it is fresh. */
function isOnDemand({ word }: OpenCall): boolean {
  return word === "events" || word === "watch";
}

function isStream(answer: unknown): answer is AsyncIterable<unknown> {
  return typeof answer === "object" && answer !== null && Symbol.asyncIterator in answer;
}

function reasonOf(error: unknown): { readonly reason: string; readonly message: string } {
  if (error instanceof NotDone || error instanceof NotCommittedError) return error;
  if (error instanceof MembersError || error instanceof CallError) return error;
  return { reason: isRefused(error) ? REFUSED : FAILED_CALL, message: textOf(error) };
}
