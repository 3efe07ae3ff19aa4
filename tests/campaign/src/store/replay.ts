/** Applies the log to the model once, and compares each node's store with it. */

import { isDeepStrictEqual } from "node:util";
import type { Caller, Command, CommandResponse, RangeRequest } from "@holdfast/kv";
import { UnreadableValue } from "@holdfast/kv";
import type { Moment } from "@holdfast/replica";
import { CheckFailed, type Run } from "@holdfast/sim";
import { NaiveStore } from "@holdfast/testkit";
import { WITH_USERS } from "./users.ts";

/** What a client sends. There is a caller in runs with users. */
interface SentCommand {
  readonly command: Command;
  readonly caller: Caller | undefined;
}

/** The entry that has granted a lease or kept it alive last. */
interface LeaseStart {
  readonly since: Moment;
  readonly isRenewed: boolean;
}

/** The state after an entry. */
interface Reached {
  readonly revision: number;
  readonly compactedRevision: number;
  /** Undefined if the entry isn't a command. */
  readonly response: CommandResponse | undefined;
}

/** A lease that ended because its time was over. */
export interface Expiry {
  readonly id: bigint;
  readonly lease: LeaseStart;
  readonly at: Moment;
  /** Time of the run at which the first node noticed it, in ms. */
  readonly nowMs: number;
}

/** What a read of the store returns, and of which state. */
export interface ReadAnswer {
  /** The last entry that the store was given. */
  readonly index: number;
  readonly revision: number;
  /** A promise if it waits for the disk. */
  readonly response: unknown;
}

export class Replay {
  readonly model: NaiveStore = new NaiveStore();
  /** Whether the store checks what its callers may do. */
  readonly hasUsers: boolean;
  readonly expiries: Expiry[] = [];
  /** The highest revision that any client knows of. */
  seenRevision = 1;
  readonly #nowMs: () => number;
  /** What clients have sent, by its encoding. */
  readonly #sent = new Map<string, SentCommand>();
  readonly #leases = new Map<bigint, LeaseStart>();
  readonly #reached = new Map<number, Reached>([
    [0, { revision: 1, compactedRevision: -1, response: undefined }],
  ]);
  /** The last entry that the model was given. */
  #last = 0;

  constructor(nowMs: () => number, hasUsers: boolean) {
    this.hasUsers = hasUsers;
    this.#nowMs = nowMs;
    if (hasUsers) for (const command of WITH_USERS) this.model.apply(command, 0);
  }

  /** A client sends this. The model doesn't rely on the decoder of the store. */
  sending(sent: SentCommand, bytes: Uint8Array): void {
    this.#sent.set(latin(bytes), sent);
  }

  /**
   * A node has applied an entry, which is a command of a client, or only lets leases end. The first
   * node to get there is followed by the model: until then, no client can know of the entry.
   */
  applied(at: Moment, bytes: Uint8Array | undefined): Reached {
    const known = this.#reached.get(at.index);
    if (known !== undefined) return known;
    // This store looked for ended leases, the first one had no reason to. So none has ended.
    if (at.index < this.#last) return { ...this.at(at.index), response: undefined };
    this.#last = at.index;
    const { model } = this;
    for (const id of model.expire(at.time)) {
      const lease = this.#leases.get(id) as LeaseStart;
      this.expiries.push({ id, lease, at, nowMs: this.#nowMs() });
    }
    const response = bytes && this.#apply(bytes, at);
    const { revision, compactedRevision } = model;
    const reached = { revision, compactedRevision, response };
    this.#reached.set(at.index, reached);
    return reached;
  }

  #apply(bytes: Uint8Array, at: Moment): CommandResponse {
    const sent = this.#sent.get(latin(bytes));
    if (sent === undefined) throw new CheckFailed("store: a command that no client sent", "");
    const response = this.model.apply(sent.command, at.time, sent.caller);
    if (response.kind === "lease-grant" || response.kind === "lease-keep-alive") {
      this.#leases.set(response.id, { since: at, isRenewed: response.kind !== "lease-grant" });
    }
    return response;
  }

  /** The state after an entry that some node has applied. Not all entries are for the store. */
  at(index: number): Reached {
    for (let at = index; ; at--) {
      const reached = this.#reached.get(at);
      if (reached !== undefined) return reached;
    }
  }

  /** Checks the answer to a command. */
  answered(index: number, response: unknown): CommandResponse | undefined {
    const expected = this.at(index).response;
    same("store: wrong answer", response, expected);
    this.seen(expected?.revision ?? 1);
    return expected;
  }

  /** Checks the answer to a read that began when clients knew of `floor`, a revision. */
  read(run: Run, request: RangeRequest, answer: ReadAnswer, floor: number): void {
    const { index, revision, response } = answer;
    if (revision < floor) {
      throw new CheckFailed("store: stale read", `At revision ${revision}, ${floor} was known`);
    }
    same("store: wrong revision", revision, this.at(index).revision);
    const check = (arrived: unknown): void =>
      same("store: wrong read", arrived, this.expectedRead(request, index));
    if (response instanceof Promise)
      response.then((late) => judge(run, () => check(late)), unreadable);
    else check(response);
    this.seen(revision);
  }

  expectedRead(request: RangeRequest, index: number): unknown {
    const { revision: now, compactedRevision } = this.at(index);
    const { revision = now } = request;
    if (revision > now) return { kind: "refused", error: "future-revision" };
    if (revision < compactedRevision) return { kind: "refused", error: "compacted" };
    return this.model.read(request, now);
  }

  seen(revision: number): void {
    this.seenRevision = Math.max(this.seenRevision, revision);
  }
}

/** A call that needs a value may fail if that can't be read, but for no other reason. */
export function unreadable(error: unknown): void {
  if (!(error instanceof UnreadableValue)) throw error;
}

/** Ends the run if a check fails. */
export function judge(run: Run, check: () => void): void {
  try {
    check();
  } catch (error) {
    if (!(error instanceof CheckFailed)) throw error;
    run.fail(error);
  }
}

/** Throws `CheckFailed` if the values differ. */
export function same(check: string, actual: unknown, expected: unknown): void {
  if (isDeepStrictEqual(actual, expected)) return;
  throw new CheckFailed(check, `${show(actual)} instead of ${show(expected)}`);
}

/** Characters of a shown value, and bytes of each byte string in it. */
const SHOWN = 600;
const SHOWN_BYTES = 8;

/** As JSON. */
export function show(value: unknown): string {
  const text = JSON.stringify(value, (_key, part: unknown) => {
    if (part instanceof Uint8Array) return latin(part.subarray(0, SHOWN_BYTES));
    return typeof part === "bigint" ? `${part}n` : part;
  });
  return (text ?? "nothing").slice(0, SHOWN);
}

function latin(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("latin1");
}
