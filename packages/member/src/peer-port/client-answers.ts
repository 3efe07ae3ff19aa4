/** What a member does for each call of a client: docs/internals/client-protocol.md. */

import {
  type Command,
  decodeCommand,
  decodeKnownCommand,
  isOfProgram,
  RANGE_REQUEST,
  WATCH_REQUEST,
} from "@holdfast/kv";
import {
  areTerms,
  CLIENT_MIN,
  EXPIRED,
  encodeUnvalidated,
  type Holder,
  inputIn,
  isBusy,
  KEYED_RUN,
  type KeyTerms,
  LOST,
  malformed,
  NotDone,
  noTimeout,
  type OperatorRequest,
  OUTSIDE,
  PACKET_BYTES_MAX,
  type PortCallOptions,
  SETTLED,
  textOf,
} from "@holdfast/library";
import {
  type ClientAnswer,
  type ClientCommand,
  NotCommittedError,
  type Signal,
} from "@holdfast/replica";
import { type CommandOrder, KEY_WRITE, type Ticket } from "../application/command-order.ts";
import type { Guard } from "../peers/client-guard.ts";
import type { ClientHost, ServedCluster } from "./client-host.ts";
import { inParts } from "./event-parts.ts";
import type { OpenCall } from "./open-call.ts";

/** As many as a client may have calls. */
const DEFERRED_MAX = 10_000;
const NO_MACHINE =
  "This member has no declared machine, so it serves only operators: open it with a machine";

/** Answers the calls on one connection. None has a time limit: the client cancels it, or leaves. */
export class ClientAnswers {
  /** The version of the machine in the client's code. Not every client states it. */
  machineVersion: number | undefined;
  readonly #host: ClientHost;
  readonly #isTrusted: boolean;
  readonly #guard: Guard;
  /** The sessions that were used on this connection, and whether they are the client's. */
  readonly #sessions = new Map<number, boolean | Promise<boolean>>();
  #order: CommandOrder | undefined;
  /** By call: the commands that were sent back. The client sends them again, or cancels. */
  readonly #deferred = new Map<number, Ticket>();

  constructor(host: ClientHost, isTrusted: boolean, guard: Guard) {
    this.#guard = guard;
    this.#host = host;
    this.#isTrusted = isTrusted;
  }

  /**
   * Returns a promise of a value or of several ones, or several ones at once. Throws or rejects
   * with `NotDone`, and with what the host does.
   */
  to(call: OpenCall): Promise<unknown> | AsyncIterable<unknown> {
    const { word, args } = call;
    const signal: Signal = call;
    if (word === "operate") {
      const request = args[0] as OperatorRequest;
      return this.#host.operate(request, this.#isTrusted, () => this.#check(request));
    }
    const { application, store } = this.#cluster;
    switch (word) {
      case "open":
        return this.#open(args, signal);
      case "run":
      case KEYED_RUN:
        store.quarantine.state.check();
        return this.#runInOrder(placeIn(args), call);
      case "write":
        return this.#writeInOrder(placeIn(args), call);
      case "execute":
        return this.#execute(placeIn(args), bytes(args[4]), args.slice(5), signal);
      case "settle":
        return this.#propose(placeIn(args), undefined, signal);
      case "ask":
        return application.answer(
          text(args[0]),
          inputIn(bytes(args[1])),
          optionsOf(signal, holderIn(args[2], args[3])),
        );
      case "watch":
        return application.watch(text(args[0]), inputIn(bytes(args[1])), signal, call);
      case "version":
        return application.askVersion(noTimeout(signal)).then(() => application.runningVersion);
      case "activate":
        return application.tryToActivate(count(args[0]), noTimeout(signal), () => this.#check());
      case "range": {
        const request = valid(RANGE_REQUEST.decode(bytes(args[0])));
        const options = { ...noTimeout(signal), bytesMax: PACKET_BYTES_MAX };
        return store.range(
          { onlyLeased: args[1] === true, isPage: args[2] === true, ...request },
          options,
        );
      }
      case "events": {
        const items = store.watch(watchIn(bytes(args[0])), signal);
        return args[1] === true ? inParts(items) : items;
      }
      default:
        throw new NotDone("unknown-call", `This member doesn't know the call ${word}: update it`);
    }
  }

  /** The client has canceled the call. */
  forget(id: number): void {
    const ticket = this.#deferred.get(id);
    this.#deferred.delete(id);
    if (ticket !== undefined) this.#order?.leave(ticket);
  }

  /** After a wait, in which this member may have caught up with auth. */
  #check(request?: OperatorRequest): void {
    const why = this.#guard(request);
    if (why !== undefined) throw new NotDone("forbidden", why);
  }

  get #cluster(): ServedCluster {
    const { cluster } = this.#host;
    if (cluster === undefined) throw new NotDone("no-machine", NO_MACHINE);
    return cluster;
  }

  async #open([client, nth, ttlMs]: readonly unknown[], signal: Signal): Promise<number> {
    const command = { kind: "open", client: secret(client), nth: count(nth), ttlMs: count(ttlMs) };
    const answer = await this.#proposeEntry(command as ClientCommand, signal);
    if (answer.kind !== "opened") throw new NotDone("malformed", "No session was opened");
    this.#sessions.set(answer.session, true);
    return answer.session;
  }

  #execute(
    place: Place,
    encoded: Uint8Array,
    extras: readonly unknown[],
    signal: Signal,
  ): Promise<unknown> {
    const known = decodeKnownCommand(encoded);
    const plain = valid(known ?? decodeCommand(encoded));
    // Only `write` may have the fields of format 7, as it waits for that format.
    if (isOfProgram(plain) || Object(plain).sharedValue !== undefined) malformed();
    const command =
      plain.kind === "txn" && extras.length > 0 ? { ...extrasIn(extras), ...plain } : plain;
    return this.#write(place, command, command === known ? encoded : undefined, signal);
  }

  /** `encoded` is left out if a later release might apply a field of it that this one ignores. */
  #write(
    place: Place,
    command: Command,
    encoded: Uint8Array | undefined,
    signal: Signal,
  ): Promise<unknown> {
    const { store } = this.#cluster;
    const isOrdered = isOfProgram(command);
    return store.write(command, store.contextOf(noTimeout(signal)), {
      encoded: encoded?.subarray(1),
      propose: (entry) => this.#propose(place, entry, signal, { isOrdered }),
    });
  }

  #writeInOrder(place: Place, call: OpenCall): Promise<unknown> {
    const { application, store } = this.#cluster;
    const encoded = bytes(call.args[4]);
    const known = decodeKnownCommand(encoded);
    const plain = valid(known ?? decodeCommand(encoded));
    if (plain.kind !== "put" && plain.kind !== "txn") return malformed();
    const command = { ...plain, isOfProgram: true };
    const write = () =>
      this.#write(place, command, known?.kind === "put" ? encoded : undefined, call);
    const read = store.prepare(command, store.contextOf(noTimeout(call)));
    this.#order ??= application.newOrder();
    if (read === undefined && this.#order.isEmpty && this.#canPropose(place)) return write();
    return this.#inTurn(this.#order, KEY_WRITE, place, call, () => read, write);
  }

  #runInOrder(place: Place, call: OpenCall): Promise<unknown> {
    const { application, calls } = this.#cluster;
    const name = text(call.args[4]);
    this.#order ??= application.newOrder();
    const order = this.#order;
    const terms = termsIn(call);
    const send = (): Promise<unknown> => this.#run(place, call.args, call, terms);
    const isReady =
      this.#canPropose(place) && application.isReady(name, order, terms !== undefined);
    if (isReady && !this.#isBehind(call)) return send();
    // A call that can never run must not wait.
    inputIn(bytes(call.args[5]));
    const prepare = async (ticket: Ticket): Promise<void> => {
      if (this.#isBehind(call)) await calls.read(() => {}, noTimeout(call));
      await application.checkKnown(name, order, ticket, noTimeout(call), terms);
    };
    return this.#inTurn(order, name, place, call, prepare, send);
  }

  #canPropose({ session }: Place): boolean {
    return this.#sessions.get(session) === true && !this.#cluster.calls.replica.clients.overload;
  }

  /**
   * Calls `send` after `prepare`, and after the earlier commands and writes. A call that must wait
   * for an upgrade or for space is sent back, so that the client can fail it with certainty at its
   * deadline. It keeps its ticket meanwhile.
   */
  async #inTurn(
    order: CommandOrder,
    name: Ticket["name"],
    place: Place,
    call: OpenCall,
    prepare: (ticket: Ticket) => Promise<unknown> | undefined,
    send: () => Promise<unknown>,
  ): Promise<unknown> {
    const { clients } = this.#cluster.calls.replica;
    const ticket = this.#deferred.get(call.id) ?? order.enter(name, call.word === KEYED_RUN);
    this.#deferred.delete(call.id);
    try {
      await prepare(ticket);
      await this.#isOwn(place.client, place.session);
      if (clients.overload === undefined) await order.turn(ticket, noTimeout(call));
      if (clients.overload !== undefined) throw clients.overload;
    } catch (error) {
      const hasReason = error instanceof NotDone || error instanceof NotCommittedError;
      const comesAgain = hasReason && isBusy(error.reason) && !call.aborted;
      if (comesAgain && this.#deferred.size < DEFERRED_MAX) this.#deferred.set(call.id, ticket);
      else order.leave(ticket);
      throw error;
    }
    order.leave(ticket);
    return await send();
  }

  /**
   * Whether the client has seen a version that this member has yet to reach. The older validator
   * could drop a field of the input (application-30).
   */
  #isBehind({ args }: OpenCall): boolean {
    return args[8] !== undefined && count(args[8]) > this.#cluster.application.runningVersion;
  }

  /** Without a validator that waits, the command is proposed before the next packet is read. */
  #run(
    place: Place,
    args: readonly unknown[],
    signal: Signal,
    idempotency: KeyTerms | undefined,
  ): Promise<unknown> {
    const plain = optionsOf(signal, holderIn(args[6], args[7]));
    const options = idempotency ? { idempotency, ...plain } : plain;
    let command: Uint8Array | Promise<Uint8Array>;
    try {
      command = this.#cluster.application.entryOf(text(args[4]), bytes(args[5]), options);
    } catch (error) {
      return this.#refuse(place, error, signal);
    }
    if (this.machineVersion !== undefined) {
      this.#cluster.application.noteClientCall(text(args[4]), this.machineVersion);
    }
    const terms = { name: text(args[4]), isOrdered: true };
    if (command instanceof Uint8Array) return this.#propose(place, command, signal, terms);
    return command.then(
      (checked) => this.#propose(place, checked, signal, terms),
      (error: unknown) => this.#refuse(place, error, signal),
    );
  }

  /** The validator of another member may have accepted an earlier copy, so this one is settled. */
  async #refuse(place: Place, invalid: unknown, signal: Signal): Promise<unknown> {
    const answer = encodeUnvalidated(invalid);
    try {
      return await this.#propose(place, undefined, signal);
    } catch (error) {
      if (error instanceof NotDone && error.reason === SETTLED) return answer;
      throw error;
    }
  }

  /** Without `command`, it settles the place. `name` is that of the command, if it is known. */
  async #propose(
    { client, session, seq, floor }: Place,
    command: Uint8Array | undefined,
    signal: Signal,
    { name = "", isOrdered = false } = {},
  ): Promise<unknown> {
    const isOwn = this.#isOwn(client, session);
    if (isOwn !== true && !(await isOwn)) return resultOf({ kind: "expired" });
    this.#check();
    const entry: ClientCommand =
      command === undefined
        ? { kind: "settle", session, seq, floor }
        : { kind: "apply", session, seq, floor, command };
    const result = resultOf(await this.#proposeEntry(entry, signal, isOrdered));
    // The store's results are objects, and don't depend on the application's state.
    const isSafe = this.#cluster.store.quarantine.state.isOpen || !(result instanceof Uint8Array);
    const answer = isSafe ? result : await this.#onceCompared(result, signal);
    return answer instanceof Uint8Array ? this.#cluster.application.answered(name, answer) : answer;
  }

  async #onceCompared(result: unknown, signal: Signal): Promise<unknown> {
    const { calls, store } = this.#cluster;
    const barrier = store.quarantine.state;
    const compared = calls.behind(barrier).onceCompared(result, noTimeout(signal));
    return await compared.catch((error: unknown) => {
      // The client asks the next member, unless that has no better answer.
      const isLost = barrier.isFinal || barrier.isOpen;
      throw new NotDone(isLost ? LOST : "closed", barrier.why ?? textOf(error));
    });
  }

  #proposeEntry(
    entry: ClientCommand,
    signal: Signal,
    isOrdered = false,
  ): Promise<ClientAnswer<unknown>> {
    const timeoutMs = Number.POSITIVE_INFINITY;
    return this.#cluster.calls.replica.clients.propose(entry, { signal, timeoutMs, isOrdered });
  }

  /** Without this, anybody could use up the numbers of another client, or of a member. */
  #isOwn(client: number, session: number): boolean | Promise<boolean> {
    const known = this.#sessions.get(session);
    if (known !== undefined) return known;
    const looking = this.#hasOpened(client, session);
    this.#sessions.set(session, looking);
    looking.then(
      (isOwn) => this.#sessions.set(session, isOwn),
      // The next command looks again.
      () => this.#sessions.delete(session),
    );
    return looking;
  }

  /** Whether this client has opened the session, and it hasn't ended. */
  async #hasOpened(client: number, session: number): Promise<boolean> {
    const { calls } = this.#cluster;
    const owner = (): number | undefined => calls.replica.clients.clientOf(session);
    // This member may be behind, and not know a new session yet.
    return (owner() ?? (await calls.read(owner, {}))) === client;
  }
}

interface Place {
  readonly client: number;
  readonly session: number;
  readonly seq: number;
  readonly floor: number;
}

function placeIn([client, session, seq, floor]: readonly unknown[]): Place {
  return { client: secret(client), session: count(session), seq: count(seq), floor: count(floor) };
}

function termsIn({ word, args }: OpenCall): KeyTerms | undefined {
  if (word !== KEYED_RUN) return undefined;
  const terms = { key: args[9], scope: args[10], rememberMs: args[11] };
  return areTerms(terms) ? terms : malformed();
}

function extrasIn([ttls, granted, ttl, revoked]: readonly unknown[]) {
  return {
    ttlsMs: Array.isArray(ttls) ? Array.from(ttls, count) : undefined,
    grant: granted === undefined ? undefined : { id: leaseId(granted), ttl: count(ttl) },
    revoke: revoked === undefined ? undefined : leaseId(revoked),
  };
}

function resultOf(answer: ClientAnswer<unknown>): unknown {
  switch (answer.kind) {
    case "applied":
      // The member had proposed the write without a user, so it has changed nothing.
      if (Object(answer.result).error === "user-empty")
        throw new NotDone(SETTLED, "Auth was enabled before the write was applied: try again");
      return answer.result;
    case "void":
      throw new NotDone(SETTLED, "The command was not carried out, and won't be");
    case "expired":
      throw new NotDone(EXPIRED, "The session has ended: earlier tries may have been carried out");
    case "forgotten":
    case "result-lost":
      throw new NotDone(LOST, "The cluster no longer has the answer to this command");
    case "outside":
      throw new NotDone(OUTSIDE, "Too many commands wait for one that has no answer yet");
    case "opened":
      throw new NotDone("malformed", "This isn't the answer to a command");
  }
}

function watchIn(request: Uint8Array) {
  const { filters, ...create } = valid(WATCH_REQUEST.decode(request)?.create);
  return { ...create, noPut: filters.includes("noput"), noDelete: filters.includes("nodelete") };
}

/** The lease that a call needs, if it needs one. */
function holderIn(key: unknown, token: unknown): Holder | undefined {
  return key === undefined ? undefined : { key: bytes(key), token: count(token) };
}

function optionsOf(signal: Signal, holder: Holder | undefined): PortCallOptions {
  const timeoutMs = Number.POSITIVE_INFINITY;
  return holder === undefined ? { signal, timeoutMs } : { signal, timeoutMs, holder };
}

function valid<T>(value: T | undefined): T {
  return value ?? malformed();
}

function bytes(value: unknown): Uint8Array {
  return value instanceof Uint8Array ? value : malformed();
}

function text(value: unknown): string {
  return typeof value === "string" ? value : malformed();
}

function leaseId(value: unknown): bigint {
  return typeof value === "bigint" && BigInt.asIntN(64, value) === value ? value : malformed();
}

function count(value: unknown): number {
  return Number.isSafeInteger(value) && Number(value) >= 0 ? Number(value) : malformed();
}

/** The number of a client. Those below belong to the directories of members. */
function secret(value: unknown): number {
  return count(value) >= CLIENT_MIN ? Number(value) : malformed();
}
