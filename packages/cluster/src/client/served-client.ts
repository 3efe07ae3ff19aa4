/** One client of a member: its calls and watches, and the answers to them. */

import { NotCommittedError } from "@holdfast/replica";
import { isRefused, NotDone } from "../errors.ts";
import { textOf } from "../machine/answer-bytes.ts";
import { JoinedSignal } from "../recipes/waiting.ts";
import { OUTSIDE } from "./calls.ts";
import { ClientAnswers } from "./client-answers.ts";
import type { ClientHost, Guard, OperatorRequest } from "./client-host.ts";
import { LOST } from "./client-session.ts";
import type { Line } from "./line.ts";
import {
  CLIENT_PROTOCOL,
  decodePacket,
  encodeLimited,
  encodePacket,
  type Leader,
  type Packet,
  REFUSED,
  SIGN_OF_LIFE,
} from "./packets.ts";

/** Calls and watches of one client at a time. More than a client sends. */
const CALLS_MAX = 20_000;
/** Reads whose answers are made at a time. So a client that doesn't take them fills no memory. */
const READS_MAX = 64;
const READS: readonly string[] = ["ask", "range", "operate"];
/** They have no effect, so they are refused if auth is enabled while they wait. */
const QUERIES: readonly string[] = ["ask", "range"];
const COMMANDS: readonly string[] = ["run", "execute", "settle"];
/** These go on without a leader, and say themselves whether anything was changed. */
const CHANGES: readonly unknown[] = ["change-members", "adopt"];
/** Reasons that pass, or that another member may not have. */
const PASSING: readonly string[] = [
  "no-leader",
  "no-machine",
  "closed",
  "failed",
  "overloaded",
  "old-members",
  "superseded",
  OUTSIDE,
];

/** What a member tells its clients about the cluster. */
export interface View {
  readonly members: readonly string[];
  readonly leader: Leader;
  /** Differs whenever the others do. */
  readonly key: string;
}

export class ServedClient {
  readonly #host: ClientHost;
  readonly #line: Line;
  readonly #guard: Guard;
  readonly #view: () => View;
  readonly #answers: ClientAnswers;
  readonly #calls = new Map<number, OpenCall>();
  readonly #changes = new WeakSet<OpenCall>();
  #reads = 0;
  readonly #waitingReads = new Set<() => Promise<void>>();
  #isWelcome = false;
  /** What the client knows about the members and the leader. */
  #told = "";

  constructor(host: ClientHost, line: Line, isTrusted: boolean, guard: Guard, view: () => View) {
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
    else if (this.#isWelcome) this.#onCall(packet);
    else this.#refuse("The client hasn't said which version of the protocol it speaks");
  }

  /** The line has ended. */
  closed(): void {
    for (const call of this.#calls.values()) call.cancel();
    this.#calls.clear();
  }

  /** Sends it if it is news to the client. */
  tell({ members, leader, key }: View): void {
    if (!this.#isWelcome || key === this.#told) return;
    this.#told = key;
    this.#line.send(encodePacket(0, "members", members, leader));
  }

  /** This member has lost the cluster, and can't finish what the client waits for. */
  sendAway(): void {
    for (const [id, call] of this.#calls) {
      if (this.#changes.has(call)) continue;
      this.#end(id, call, "later", "no-leader", "This member has no leader");
    }
  }

  #greet([, , oldest, newest, role]: Packet): void {
    // Operators are judged by their requests.
    const refusal = role === "operator" ? undefined : this.#guard();
    if (Number(oldest) > CLIENT_PROTOCOL) {
      this.#refuse("This member is too old for the client: update it");
    } else if (!(Number(newest) >= CLIENT_PROTOCOL)) {
      this.#refuse("The client is too old for this member: update the client");
    } else if (refusal !== undefined) {
      this.#refuse(refusal);
    } else {
      const { members, leader, key } = this.#view();
      const { clusterId } = this.#host;
      this.#isWelcome = true;
      this.#told = key;
      this.#line.send(encodePacket(0, "welcome", CLIENT_PROTOCOL, clusterId, members, leader));
    }
  }

  #refuse(why: string): void {
    this.#line.send(encodePacket(0, "refused", why));
    this.#line.close();
  }

  #onCall([id, word, ...args]: Packet): void {
    const open = this.#calls.get(id);
    if (word === "cancel") {
      this.#calls.delete(id);
      open?.cancel();
    } else if (word === "more") open?.more(Number(args[0] ?? 1));
    else if (this.#calls.size >= CALLS_MAX) {
      this.#line.send(encodePacket(id, "later", "overloaded", `More than ${CALLS_MAX} calls`));
    } else {
      // A client may send a call again.
      open?.cancel();
      const call = new OpenCall(COMMANDS.includes(word) ? LOST : "too-large");
      this.#calls.set(id, call);
      const answer = (): Promise<void> => this.#answer(id, call, word, args);
      if (READS.includes(word)) this.#inTurn(call, answer);
      else void answer();
    }
  }

  /** A call that is canceled while it waits leaves the queue at once. */
  #inTurn({ signal }: OpenCall, answer: () => Promise<void>): void {
    if (this.#reads < READS_MAX) {
      void this.#read(answer);
      return;
    }
    this.#waitingReads.add(answer);
    signal.addEventListener("abort", () => this.#waitingReads.delete(answer));
  }

  async #read(answer: () => Promise<void>): Promise<void> {
    this.#reads++;
    await answer();
    await this.#line.drained();
    this.#reads--;
    const [next] = this.#waitingReads;
    if (next === undefined) return;
    this.#waitingReads.delete(next);
    void this.#read(next);
  }

  /** Never rejects. */
  async #answer(id: number, call: OpenCall, word: string, args: readonly unknown[]): Promise<void> {
    if (call.signal.aborted) return;
    const request = operatorRequest(word, args);
    if (this.#forbids(id, call, request)) return;
    if (CHANGES.includes(request?.call)) this.#changes.add(call);
    try {
      const answer = await this.#answers.to(word, args, call.signal);
      if (isStream(answer)) {
        for await (const item of answer) {
          if (!(await call.isWanted()) || this.#forbids(id, call, request)) return;
          this.#send(id, call, "item", item);
        }
        this.#end(id, call, "done");
      } else if (!QUERIES.includes(word) || !this.#forbids(id, call)) {
        this.#end(id, call, "done", answer);
      }
    } catch (error) {
      const { reason, message } = reasonOf(error);
      const word = PASSING.includes(reason) ? "later" : "refused";
      this.#end(id, call, word, reason, message);
    }
  }

  /** Ends the call and the connection if the guard says so. */
  #forbids(id: number, call: OpenCall, request?: OperatorRequest): boolean {
    const why = this.#guard(request);
    if (why === undefined) return false;
    this.#end(id, call, "refused", "forbidden", why);
    this.#refuse(why);
    return true;
  }

  #end(id: number, call: OpenCall, word: string, ...content: readonly unknown[]): void {
    // Otherwise the client no longer waits for it.
    if (this.#calls.get(id) !== call) return;
    this.#send(id, call, word, ...content);
    this.#calls.delete(id);
    call.cancel();
  }

  /** Throws `NotDone` if the packet is too large. */
  #send(id: number, call: OpenCall, word: string, ...content: readonly unknown[]): void {
    const packet = encodeLimited(id, word, ...content);
    if (packet === undefined) {
      throw new NotDone(call.tooLarge, "The answer has more than 16 MiB: ask for less");
    }
    this.#line.send(packet);
  }
}

/** A call that isn't answered yet. */
class OpenCall {
  readonly signal: JoinedSignal = new JoinedSignal();
  /** The reason if the answer is too large. A command has been carried out then. */
  readonly tooLarge: string;
  /** How many more answers the client can take. */
  #wanted = 1;
  #wake: () => void = () => {};

  constructor(tooLarge: string) {
    this.tooLarge = tooLarge;
  }

  more(count: number): void {
    this.#wanted += count;
    this.#wake();
  }

  /** Resolves when the client can take the next answer. False if it has canceled the call. */
  async isWanted(): Promise<boolean> {
    while (!(this.#wanted > 0) && !this.signal.aborted) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    this.#wanted--;
    return !this.signal.aborted;
  }

  cancel(): void {
    this.signal.fire();
    this.#wake();
  }
}

function operatorRequest(word: string, [first]: readonly unknown[]): OperatorRequest | undefined {
  return word === "operate" ? (first as OperatorRequest) : undefined;
}

function isStream(answer: unknown): answer is AsyncIterable<unknown> {
  return typeof answer === "object" && answer !== null && Symbol.asyncIterator in answer;
}

function reasonOf(error: unknown): { readonly reason: string; readonly message: string } {
  if (error instanceof NotDone || error instanceof NotCommittedError) return error;
  return { reason: isRefused(error) ? REFUSED : "failed-call", message: textOf(error) };
}
