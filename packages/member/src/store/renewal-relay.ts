/**
 * Keeps a slow disk from delaying the renewal of leases (cache-8).
 *
 * A member applies entries in order, so a renewal waits for each earlier command that reads a value
 * from the disk. So does the read with which a holder checks that it still has its key. The holder
 * would give up its lock meanwhile. So the member also passes both to another member, and answers
 * with whichever result comes first. That is as safe as a retry by the caller: a renewal may be
 * applied twice, and the other member begins its work after the call has begun.
 */

import type { KeysRequest, OperatorRequest, RangeAnswer } from "@holdfast/cluster/internal";
import type { Caller, Command } from "@holdfast/kv";
import {
  decodeCaller,
  decodeCommand,
  encodeCommand,
  isSingleKey,
  OWNER,
  RANGE_REQUEST,
  withCaller,
} from "@holdfast/kv/internal";
import type { NodeId } from "@holdfast/raft";
import type { MemberCalls } from "../member-calls.ts";
import type { MemberMachine } from "../state/member-machine.ts";
import { admit } from "./admission.ts";

export interface Peers {
  /** The other members, first those that are connected. */
  others(): readonly NodeId[];
  /** Calls another member, within a time limit. Rejects with `CallError`. */
  ask(id: NodeId, request: OperatorRequest): Promise<unknown>;
}

const RENEWALS: readonly Command["kind"][] = ["lease-keep-alive", "lease-renew"];

/** Most reads end sooner, and each call of another member needs a new connection. */
const PATIENCE_MS = 200;
const BATCH_MAX = 1000;
/** The other member may be waiting for its own disk. Then the next one gets the renewals. */
const ANSWER_MS = 1000;

/** An encoded renewal, or an encoded range for one key without its value. */
type Request = { readonly command: Uint8Array } | { readonly range: Uint8Array };

interface Waiting {
  readonly request: Request;
  readonly resolve: (answer: never) => void;
}

export class RenewalRelay {
  readonly #calls: MemberCalls;
  readonly #machine: MemberMachine;
  readonly #peers: Peers | undefined;
  readonly #waiting = new Set<Waiting>();
  #isRunning = false;
  /** Counts the calls that have left a renewal unanswered, and so chooses the other member. */
  #failures = 0;

  constructor(calls: MemberCalls, machine: MemberMachine, peers: Peers | undefined) {
    this.#calls = calls;
    this.#machine = machine;
    this.#peers = peers;
  }

  /** Ends like `own`, this member's proposal, unless it is a renewal and another one is faster. */
  race(command: Command, caller: Caller | undefined, own: Promise<unknown>): Promise<unknown> {
    if (!RENEWALS.includes(command.kind) || !this.#mayWait) return own;
    const encoded = encodeCommand(command);
    return this.#race({ command: caller ? withCaller(encoded, caller) : encoded }, own);
  }

  /** The same for a linearizable read without values. */
  raceRead(request: KeysRequest, own: Promise<RangeAnswer>): Promise<RangeAnswer> {
    if (!isSingleKey(request) || request.orLocal || request.onlyLeased || !this.#mayWait)
      return own;
    return this.#race({ range: RANGE_REQUEST.encode({ kind: "range", ...request }) }, own);
  }

  /** For another member: the answer to each of its requests, or null. It may send any value. */
  answer(requests: readonly unknown[]): Promise<readonly unknown[]> {
    const answerOne = async ({ command, range }: Record<string, unknown>): Promise<unknown> => {
      if (command instanceof Uint8Array) return await this.#renew(command);
      return range instanceof Uint8Array ? await this.#read(range) : null;
    };
    const batch = requests.slice(0, BATCH_MAX);
    return Promise.all(batch.map((one) => answerOne(Object(one)).catch(() => null)));
  }

  /** A refusal is left to the other member's own proposal, whose caller can deal with it. */
  async #renew(bytes: Uint8Array): Promise<unknown> {
    const command = decodeCommand(bytes);
    if (command === undefined || !RENEWALS.includes(command.kind)) return null;
    const entry = admit(this.#machine, command, decodeCaller(bytes), {});
    const response = await this.#calls.propose(entry, { timeoutMs: ANSWER_MS });
    return Object(response).kind === command.kind ? response : null;
  }

  async #read(bytes: Uint8Array): Promise<RangeAnswer | null> {
    const request = RANGE_REQUEST.decode(bytes);
    if (request?.keysOnly !== true || !isSingleKey(request)) return null;
    const machine = this.#machine.store;
    const look = (readIndex: number): RangeAnswer | null => {
      const found = machine.store.range(request, OWNER);
      if ("error" in found) return null;
      const { kvs, count, more } = found;
      const { revision } = machine.store;
      return { kvs, count, more, revision, readRevision: machine.revisionAt(readIndex) };
    };
    return await this.#calls.read(look, { timeoutMs: ANSWER_MS });
  }

  get #mayWait(): boolean {
    return this.#machine.store.store.onDiskBytes > 0;
  }

  #race<T>(request: Request, own: Promise<T>): Promise<T> {
    const peers = this.#peers;
    if (peers === undefined) return own;
    return new Promise((resolve, reject) => {
      const waiting = { request, resolve };
      this.#waiting.add(waiting);
      void own.then(resolve, reject).then(() => this.#waiting.delete(waiting));
      if (!this.#isRunning) void this.#run(peers);
    });
  }

  async #run(peers: Peers): Promise<void> {
    const { replica } = this.#calls;
    this.#isRunning = true;
    while (this.#waiting.size > 0 && replica.status().state === "running") {
      await replica.pause(PATIENCE_MS, undefined);
      if (this.#machine.store.store.awaited !== undefined) await this.#relay(peers);
    }
    this.#isRunning = false;
  }

  async #relay({ others, ask }: Peers): Promise<void> {
    const ids = others();
    const id = ids[this.#failures % ids.length];
    const batch = [...this.#waiting].slice(0, BATCH_MAX);
    if (id === undefined || batch.length === 0) return;
    const requests = batch.map(({ request }) => request);
    const answers = Object(await ask(id, { call: "renew", requests }).catch(() => []));
    for (const [nth, waiting] of batch.entries()) {
      if (!answers[nth]) continue;
      this.#waiting.delete(waiting);
      waiting.resolve(answers[nth] as never);
    }
    if (batch.some((waiting) => this.#waiting.has(waiting))) this.#failures++;
  }
}
