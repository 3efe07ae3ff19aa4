/** Commands and queries of the declared machine, on a member. */

import {
  type ApplicationPort,
  type Caller,
  type CallOptions,
  copyForQuery,
  copyInput,
  encodeCallAround,
  encodeUnvalidated,
  type Holder,
  inputIn,
  isResult,
  type JoinedSignal,
  type KeyTerms,
  NotDone,
  noTimeout,
  type PortCallOptions,
  Refused,
  readFrom,
  reporting,
  settles,
  shown,
  upgradeFailed,
  type Valid,
  validated,
  whileMembersAreOld,
} from "@holdfast/library";
import type { Signal } from "@holdfast/replica";
import { guard } from "../basics/guard.ts";
import type { MemberCalls } from "../calls/member-calls.ts";
import { PacedProposals } from "../calls/paced-proposals.ts";
import type { MemberMachine } from "../state/member-machine.ts";
import { canRun, type Versions } from "./activation.ts";
import { CommandOrder, type Ticket } from "./command-order.ts";
import { KeyedCalls } from "./keyed-calls.ts";
import { hasFired, QueryWatches } from "./query-watches.ts";
import type { Releases } from "./releases.ts";

export interface MemberApplicationParts {
  readonly calls: MemberCalls;
  readonly machine: MemberMachine;
  readonly releases: Releases;
  readonly stopped: JoinedSignal;
  /** The wall clock, in ms since 1970. */
  readonly date: () => number;
}

const CLOSE_MS = 1000;

export class MemberApplication implements ApplicationPort {
  /** The commands of this member's own handle share these two with its writes of keys. */
  readonly order: CommandOrder;
  readonly proposals: PacedProposals;
  readonly #calls: MemberCalls;
  readonly #machine: MemberMachine;
  readonly #releases: Releases;
  readonly #stopped: JoinedSignal;
  readonly #date: () => number;
  readonly #preparing = new Set<Promise<unknown>>();
  readonly #watches: QueryWatches;
  readonly #keyed: KeyedCalls;
  /** For each command that an older client has called, the version that ran at the warning. */
  readonly #warnedOfClients = new Map<string, number>();

  constructor({ calls, machine, releases, stopped, date }: MemberApplicationParts) {
    this.#calls = calls;
    this.#machine = machine;
    this.#releases = releases;
    this.#stopped = stopped;
    this.#date = date;
    this.#keyed = new KeyedCalls(calls, machine, releases);
    this.order = this.newOrder();
    this.#watches = new QueryWatches(calls, machine);
    // Commands may be slow, and all members may begin at once, before the leader knows their cost.
    this.proposals = new PacedProposals(calls, { firstLimit: 16, isOrdered: true });
  }

  /** For the commands of one caller. */
  newOrder(): CommandOrder {
    return new CommandOrder(this.#calls.clock, (name, isKeyed) => !this.#whyNot(name, isKeyed));
  }

  /** Whether a command needs to wait neither for the members nor for an earlier command. */
  isReady(name: string, order: CommandOrder, isKeyed: boolean): boolean {
    return order.isEmpty && !this.#releases.isUnsettled("command") && !this.#whyNot(name, isKeyed);
  }

  /**
   * Resolves if every member knows the command (application-3), or if its idempotency key has a
   * record. Rejects with `NotDone`.
   */
  async checkKnown(
    name: string,
    order: CommandOrder,
    ticket: Ticket,
    options: CallOptions,
    terms: KeyTerms | undefined,
  ): Promise<void> {
    await this.#releases.settle("command", options);
    const refusal = this.#whyNot(name, terms !== undefined);
    if (refusal === undefined) return;
    if (terms !== undefined && (await this.#keyed.isRepeat(name, terms, options))) return;
    order.putOff(ticket);
    throw refusal;
  }

  async run(name: string, input: unknown, options: PortCallOptions): Promise<Uint8Array> {
    const { holder, idempotency } = options;
    const isReady = this.isReady(name, this.order, idempotency !== undefined);
    if (isReady && !this.#hasSchema(name)) {
      // Without a validator, the entry of a keyed call is there at once too.
      const bytes = idempotency
        ? (this.#checkedBytes(name, input, options, options) as Uint8Array)
        : this.#bytes(name, input, this.#releases.version, holder);
      options.share?.take(bytes.length);
      try {
        return this.answered(name, await this.proposals.propose(bytes, options));
      } catch (error) {
        return await this.#counted(name, Promise.reject(error));
      }
    }
    // At once, because the caller may change the input afterwards.
    const copy = copyInput(input, options.share);
    const deadline = this.#calls.deadlineOf(options);
    const proposed = (async () => {
      if (!isReady) {
        const ticket = this.order.enter(name, idempotency !== undefined);
        try {
          const check = () => this.checkKnown(name, this.order, ticket, deadline, idempotency);
          const patience = { stopped: this.#stopped, reserveMs: 0 };
          await whileMembersAreOld(this.#calls.clock, deadline, check, patience);
          await this.order.turn(ticket, deadline);
        } finally {
          guard(this.#calls.replica, () => this.order.leave(ticket));
        }
      }
      const bytes = this.#checkedBytes(name, copy, options, deadline);
      // Any wait would let a later command overtake this one.
      return {
        answer: this.proposals.propose(bytes instanceof Promise ? await bytes : bytes, deadline),
      };
    })();
    this.#preparing.add(proposed);
    const { answer } = await proposed.finally(() => this.#preparing.delete(proposed));
    return await this.#counted(name, answer);
  }

  /** Also counts an answer that the caller gets from the `outcome` of `Unknown`. */
  #counted(name: string, answer: Promise<unknown>): Promise<Uint8Array> {
    return readFrom(answer, (bytes) => this.answered(name, bytes));
  }

  /** Counts the answer to a command, which is about to leave this member, and returns it. */
  answered(name: string, answer: unknown): Uint8Array {
    const bytes = answer as Uint8Array;
    if (isResult(bytes)) this.#machine.agreement.counts.noteAcknowledged(name);
    return bytes;
  }

  get runningVersion(): number {
    return this.#machine.application.running;
  }

  /** A member that has just started catches up first, and a switch that is due takes place. */
  askVersion(options: CallOptions): Promise<void> {
    return this.#releases.settle("command", options);
  }

  get rollout(): string | undefined {
    return this.#releases.rollout;
  }

  get versions(): Versions | undefined {
    return this.#releases.versions;
  }

  activate(version: number, options: CallOptions): Promise<void> {
    const deadline = this.#calls.deadlineOf(options);
    // The code of this member can't change during the call, so waiting for it wouldn't help.
    if (!canRun(this.#machine.application.release, version))
      return this.tryToActivate(version, deadline);
    // An attempt without time for its read would time out, and no longer name the missing members.
    const attempt = (): Promise<void> => this.tryToActivate(version, deadline);
    return whileMembersAreOld(this.#calls.clock, deadline, attempt, { stopped: this.#stopped });
  }

  /** Doesn't wait for members. `check` throws if the caller has lost its permission meanwhile. */
  async tryToActivate(version: number, options: CallOptions, check?: () => void): Promise<void> {
    await this.#releases.settle("query", options);
    const entry = await this.#calls.read(() => {
      check?.();
      return this.#releases.activationOf(version);
    }, options);
    if (entry === undefined) return;
    await readFrom(this.#calls.propose(entry, options), () => {
      // A custom `snapshot` allows no trial, so `upgrade` may fail only at the entry.
      const { running } = this.#machine.application;
      if (running < version) throw new Refused(`The cluster ${upgradeFailed(running, "")}`);
    });
  }

  /** Gives the commands that were called some time to reach the replica, before it is closed. */
  async close(): Promise<void> {
    this.proposals.end();
    if (this.#preparing.size === 0) return;
    await settles(this.#calls.clock, Promise.allSettled(this.#preparing), { timeoutMs: CLOSE_MS });
  }

  /**
   * The entry for a client's command, whose input is encoded. Throws or rejects with `NotDone`
   * unless every member knows the command, and like `validated` if it has a validator.
   */
  entryOf(
    name: string,
    input: Uint8Array,
    options: PortCallOptions,
  ): Uint8Array | Promise<Uint8Array> {
    const { holder } = options;
    // Also if it isn't needed: only valid calls may enter the log.
    const value = inputIn(input);
    if (options.idempotency) return this.#checkedBytes(name, value, options, options);
    const refusal = this.#releases.whyNot(name);
    if (refusal !== undefined) throw refusal;
    if (this.#hasSchema(name)) return this.#checkedBytes(name, value, options, options);
    const rest = { name, date: this.#date(), version: this.#releases.version, holder };
    return this.#machine.combined.command("app", encodeCallAround(input, rest));
  }

  /**
   * Warns once if the command may expect another input than a client of this version sends. The
   * call still runs, because most commands keep their input when they are replaced.
   */
  noteClientCall(name: string, clientVersion: number): void {
    const { version } = this.#machine.application.current;
    if (!version.hasReplaced(name, clientVersion) || this.#hasSchema(name)) return;
    if (this.#warnedOfClients.get(name) === version.number) return;
    this.#warnedOfClients.set(name, version.number);
    const call = `runs version ${version.number} of ${shown(name)}, which has no validator,`;
    const remedy = "if its input has changed, update the client and give the command a validator";
    const text = `${call} for a client of version ${clientVersion}: ${remedy}`;
    this.#machine.observe({ kind: "old-client", subject: `${version.number} ${name}`, text });
  }

  /** Answers a query from the copy of this member. Throws like `ask`. */
  peek(name: string, input: unknown): unknown {
    return this.#calls.peek(() => this.#machine.peek(name, input));
  }

  ask(name: string, input: unknown, options: PortCallOptions): Promise<Uint8Array> {
    return this.answer(name, copyForQuery(input, options.share), options);
  }

  /** Like `ask`, for an input that no caller can change any more. */
  answer(name: string, input: unknown, options: PortCallOptions): Promise<Uint8Array> {
    if (this.#releases.isUnsettled("query") || this.#hasSchema(name)) {
      return this.#checkedAnswer(name, input, options);
    }
    return this.#calls.read(() => this.#machine.ask(name, input, options.holder), options);
  }

  async #checkedAnswer(name: string, copy: unknown, options: PortCallOptions): Promise<Uint8Array> {
    const { holder } = options;
    const deadline = this.#calls.deadlineOf(options);
    try {
      const checked = await this.#queryInput(name, copy, options, deadline);
      return await this.#calls.read(() => this.#machine.ask(name, checked.input, holder), deadline);
    } catch (error) {
      return encodeUnvalidated(error);
    }
  }

  /** A client takes a round trip for each answer, so `wasBusy` says whether its reader was busy. */
  async *watch(
    name: string,
    input: unknown,
    signal: Signal | undefined,
    caller: Caller & { readonly wasBusy?: boolean } = {},
  ): AsyncGenerator<Uint8Array, void> {
    let checked: Valid;
    try {
      checked = await this.#queryInput(name, input, caller, noTimeout(signal));
    } catch (error) {
      if (!hasFired(signal)) yield encodeUnvalidated(error);
      return;
    }
    yield* this.#watches.follow(name, checked.input, signal, () => caller.wasBusy ?? true);
  }

  #whyNot(name: string, isKeyed: boolean): NotDone | undefined {
    return (isKeyed ? this.#keyed : this.#releases).whyNot(name);
  }

  #hasSchema(name: string): boolean {
    return this.#machine.application.current.version.inputs.has(name);
  }

  #bytes(name: string, input: unknown, version: number, holder: Holder | undefined): Uint8Array {
    return this.#machine.call({ name, input, date: this.#date(), version, holder });
  }

  #checkedBytes(
    name: string,
    input: unknown,
    caller: PortCallOptions,
    options: CallOptions,
  ): Uint8Array | Promise<Uint8Array> {
    // The version whose validator runs, even if the next one comes meanwhile.
    const { version } = this.#releases;
    const { holder, idempotency } = caller;
    if (idempotency !== undefined) {
      const validate = () => this.#validated(name, input, caller, options);
      return this.#keyed.entryOf({ name, input, version, holder }, idempotency, validate);
    }
    const encode = (valid: Valid): Uint8Array => this.#bytes(name, valid.input, version, holder);
    const checked = this.#validated(name, input, caller, options);
    return checked instanceof Promise ? checked.then(encode) : encode(checked);
  }

  async #queryInput(
    name: string,
    input: unknown,
    caller: Caller,
    options: CallOptions,
  ): Promise<Valid> {
    await this.#releases.settle("query", options);
    return await this.#validated(name, input, caller, options);
  }

  /** Throws or rejects with `Refused`, `CommandFailed` or `NotDone`. */
  #validated(
    name: string,
    input: unknown,
    { inContext }: Caller,
    options: CallOptions,
  ): Valid | Promise<Valid> {
    const schema = this.#machine.application.current.version.inputs.get(name);
    if (schema === undefined) return { input };
    const check = (): Valid | Promise<Valid> =>
      validated(schema, input, reporting(name, this.#machine.observe));
    const checked = inContext?.(check) ?? check();
    return checked instanceof Promise ? this.#inTime(name, checked, options) : checked;
  }

  async #inTime(name: string, checked: Promise<Valid>, options: CallOptions): Promise<Valid> {
    if (await settles(this.#calls.clock, checked, options)) return await checked;
    throw new NotDone("no-answer", `The validator of ${shown(name)} hasn't answered in time`);
  }
}
