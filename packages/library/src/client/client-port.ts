/** The way to a cluster for programs that aren't members. */

import type { Command, CommandResponse, WatchEvent, WatchRequest } from "@holdfast/kv";
import {
  encodeCommand,
  hasExtras,
  isOfProgram,
  RANGE_REQUEST,
  WATCH_REQUEST,
  withoutExtras,
} from "@holdfast/kv";
import { EMPTY } from "@holdfast/raft";
import type { Signal } from "@holdfast/replica";
import { Unknown } from "../errors.ts";
import { encodeInput } from "../machine/call-bytes.ts";
import type { ApplicationPort, ClusterPort, PortCallOptions } from "../port.ts";
import type { EventsRequest, RangeAnswer, StoreEvents, StorePort } from "../store-port.ts";
import type { CallOptions } from "../waiting/deadline.ts";
import { FAILED_CALL } from "./call-error.ts";
import { Calls, type CallsOptions } from "./calls.ts";
import { ClientSession } from "./client-session.ts";
import { Pacing } from "./pacing.ts";
import { KEYED_RUN } from "./packets.ts";
import { watchQuery } from "./query-watch.ts";
import { type Call, CallEnded } from "./waiting-call.ts";
import { WatchStarts } from "./watch-starts.ts";

/** A member sends many events in several parts, which have an `offset`. */
interface EventsItem extends StoreEvents {
  events: StoreEvents["events"];
  readonly offset?: number;
  readonly hasMore?: boolean;
}

const NO_PUT = ["noput"] as const;
const NO_DELETE = ["nodelete"] as const;

export class ClientPort implements ClusterPort {
  readonly application: ApplicationPort;
  readonly store: StorePort;
  /** A worker of `share` sets this, and reports the counts to its member. */
  failedCalls: ClusterPort["failedCalls"];
  readonly #calls: Calls;
  readonly #pacing: Pacing;

  /** Connects at once. Calls wait until a member answers. */
  constructor(options: CallsOptions) {
    this.#calls = new Calls(options);
    this.#pacing = new Pacing(this.#calls, options.observe);
    const session = new ClientSession(this.#calls, this.#pacing, options.random);
    const store = new ClientStore(this.#calls, this.#pacing, session);
    this.store = store;
    this.application = new ClientApplication(this.#calls, this.#pacing, session, store.starts);
  }

  /** The member that serves this client now. */
  get member(): string | undefined {
    return this.#calls.link.member;
  }

  /** All members that the client knows. */
  get members(): readonly string[] {
    return this.#calls.link.members;
  }

  /** Why no member can be reached; undefined if one can. */
  get trouble(): string | undefined {
    const { member, trouble } = this.#calls.link;
    return member === undefined ? trouble : undefined;
  }

  get troubleReasons(): readonly string[] {
    return this.#calls.link.troubleReasons;
  }

  /** See `MemberLink.redirect`. */
  redirect(members: readonly string[], clusterId: number, lookUp?: CallsOptions["lookUp"]): void {
    this.#pacing.noteRestart();
    this.#calls.link.redirect(members, clusterId, lookUp);
  }

  beginClosing(): void {
    this.#calls.link.beginClosing();
  }

  /** The cluster is gone, so all calls end now, and no member is dialed any more. */
  fail(cause: Error): void {
    this.#calls.close(cause);
    this.#pacing.end();
  }

  /** Gives pending calls up to two seconds to end. Then their commands may still be carried out. */
  async close(waitMs?: number): Promise<void> {
    this.#pacing.end();
    await this.#calls.settled(waitMs);
    this.#calls.close();
  }
}

class ClientApplication implements ApplicationPort {
  runningVersion = 0;
  readonly #calls: Calls;
  readonly #pacing: Pacing;
  readonly #session: ClientSession;
  readonly #starts: WatchStarts;

  constructor(calls: Calls, pacing: Pacing, session: ClientSession, starts: WatchStarts) {
    this.#starts = starts;
    this.#calls = calls;
    this.#pacing = pacing;
    this.#session = session;
  }

  run(name: string, input: unknown, options: PortCallOptions): Promise<Uint8Array> {
    const args = callArgs(name, input, options);
    // The command may reach a member that is behind the one that has named this version.
    const { runningVersion } = this;
    const { idempotency: terms } = options;
    const isLong = runningVersion > 1 || terms !== undefined;
    const all = isLong ? [name, args[1], args[2], args[3], runningVersion] : args;
    const call: Call = terms
      ? [KEYED_RUN, ...all, terms.key, terms.scope, terms.rememberMs]
      : ["run", ...all];
    const send = (limits: CallOptions) => this.#session.run(call, limits);
    // An earlier write of keys may be waiting for the start of a watch.
    const sent = this.#starts.isHolding ? this.#starts.after(options, send) : send(options);
    return sent as Promise<Uint8Array>;
  }

  async askVersion(options: CallOptions): Promise<void> {
    const version = await this.#calls.call(() => ["version"], options, true);
    this.runningVersion = Math.max(this.runningVersion, Number(version));
  }

  /** It needs no session, because a second activation of the same version has no effect. */
  async activate(version: number, options: CallOptions): Promise<void> {
    try {
      await this.#calls.call(() => ["activate", version], options);
    } catch (cause) {
      if (!(cause instanceof CallEnded)) throw cause;
      const refusals = cause.isRefused && cause.reason !== FAILED_CALL ? 1 : 0;
      if (cause.tries <= refusals) throw cause;
      throw new Unknown(`${cause.message}; it is safe to activate the version again`, { cause });
    }
  }

  ask(name: string, input: unknown, options: PortCallOptions): Promise<Uint8Array> {
    const call = ["ask", ...callArgs(name, input, options)] as const;
    return this.#pacing.read(call, options) as Promise<Uint8Array>;
  }

  watch(name: string, input: unknown, signal: Signal | undefined): AsyncIterable<Uint8Array> {
    return watchQuery(this.#calls, ["watch", name, encodeInput(input), true], signal);
  }
}

class ClientStore implements StorePort {
  readonly starts: WatchStarts;
  readonly #calls: Calls;
  readonly #pacing: Pacing;
  readonly #session: ClientSession;

  constructor(calls: Calls, pacing: Pacing, session: ClientSession) {
    this.starts = new WatchStarts(this, calls.clock);
    this.#calls = calls;
    this.#pacing = pacing;
    this.#session = session;
  }

  async execute(command: Command, options: CallOptions = {}): Promise<CommandResponse> {
    const call: Call = isOfProgram(command)
      ? ["write", encodeCommand(command)]
      : executeCall(command);
    const send = (limits: CallOptions) => this.#session.run(call, limits);
    // The start of a watch may be waiting for the member that a hedged command is to get around.
    const sent = options.hedgeMs === undefined ? this.starts.after(options, send) : send(options);
    return (await sent) as CommandResponse;
  }

  async range(
    request: Parameters<StorePort["range"]>[0],
    options: CallOptions = {},
  ): Promise<RangeAnswer> {
    const bytes = RANGE_REQUEST.encode({ kind: "range", ...request });
    const call = ["range", bytes, request.onlyLeased === true, request.isPage === true] as const;
    const send = () => this.#pacing.read(call, options) as Promise<RangeAnswer>;
    return await this.starts.read(request, options, send);
  }

  watch(request: EventsRequest, signal: Signal): AsyncIterable<StoreEvents> {
    return this.#events(request, this.starts.begin(request.startRevision, signal), signal);
  }

  async *#events(
    request: EventsRequest,
    start: () => Promise<number | undefined>,
    signal: Signal,
  ): AsyncGenerator<StoreEvents, void> {
    const first = await start();
    if (first === undefined) return;
    let startRevision = first;
    let parts: WatchEvent[] = [];
    const advance = (item: EventsItem): boolean => {
      const { events, revision, offset } = item;
      // After a lost connection, the parts begin again.
      if (!offset) parts = [];
      if (offset !== undefined) {
        for (const event of events) parts.push(event);
        if (item.hasMore === true) return false;
        item.events = parts;
        parts = [];
      }
      // The next member may be behind the last one, and says so first.
      const isNew = revision >= startRevision;
      if (isNew) startRevision = revision + 1;
      return isNew;
    };
    const isInternal = request.isOfProgram !== true;
    const next = () =>
      ["events", encodeWatch({ ...request, startRevision }), true, isInternal] as const;
    yield* this.#calls.follow(next, advance, signal);
  }
}

/** The extras travel beside the command, because members of 0.11 speak only that form. */
function executeCall(command: Command): Call {
  if (command.kind !== "txn" || !hasExtras(command)) return ["execute", encodeCommand(command)];
  const { ttlsMs, grant, revoke } = command;
  return ["execute", encodeCommand(withoutExtras(command)), ttlsMs, grant?.id, grant?.ttl, revoke];
}

function callArgs(
  name: string,
  input: unknown,
  { holder, share }: PortCallOptions,
): readonly unknown[] {
  const bytes = encodeInput(input);
  share?.take(bytes.length);
  return holder === undefined ? [name, bytes] : [name, bytes, holder.key, holder.token];
}

function encodeWatch(request: WatchRequest): Uint8Array {
  const { key, rangeEnd = EMPTY, startRevision = 0, prevKv = false, noPut, noDelete } = request;
  const filters = [...(noPut ? NO_PUT : []), ...(noDelete ? NO_DELETE : [])];
  const rest = { progressNotify: false, watchId: 0 } as const;
  return WATCH_REQUEST.encode({
    create: { key, rangeEnd, startRevision, prevKv, filters, ...rest },
  });
}
