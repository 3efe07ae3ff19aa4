/** What a member does for each call of a client: docs/reference/client-protocol.md. */

import { RANGE_REQUEST, WATCH_REQUEST } from "@holdfast/kv/internal";
import type { ClientAnswer, ClientCommand, Signal } from "@holdfast/replica";
import { isRefused, NotDone } from "../errors.ts";
import { encodeRefusal } from "../machine/answer-bytes.ts";
import type { PortCallOptions } from "../port.ts";
import { decodeValue } from "../values/value-codec.ts";
import { OUTSIDE } from "./calls.ts";
import type { ClientHost, Guard, OperatorRequest, ServedCluster } from "./client-host.ts";
import { CLIENT_MIN, EXPIRED, LOST, SETTLED } from "./client-session.ts";
import { PACKET_BYTES_MAX } from "./packets.ts";

/** Waits as long as the client does: it cancels the call, or its connection ends. */
const PATIENT = { timeoutMs: Number.POSITIVE_INFINITY };
const NO_MACHINE =
  "This member has no declared machine, so it serves only operators: open it with a machine";

/** Answers the calls on one connection. */
export class ClientAnswers {
  readonly #host: ClientHost;
  readonly #isTrusted: boolean;
  readonly #guard: Guard;
  /** The sessions that were used on this connection, and whether they are the client's. */
  readonly #sessions = new Map<number, Promise<boolean>>();

  constructor(host: ClientHost, isTrusted: boolean, guard: Guard) {
    this.#guard = guard;
    this.#host = host;
    this.#isTrusted = isTrusted;
  }

  /**
   * Resolves with a value, or with several ones. Rejects with `NotDone`, and with what the host
   * does.
   */
  async to(word: string, args: readonly unknown[], signal: Signal): Promise<unknown> {
    if (word === "operate") {
      const request = args[0] as OperatorRequest;
      return await this.#host.operate(request, this.#isTrusted, () => this.#check(request));
    }
    const { port } = this.#cluster;
    switch (word) {
      case "open":
        return this.#open(args, signal);
      case "run":
        return this.#run(args, signal);
      case "execute":
        return this.#execute(args, signal);
      case "settle":
        return this.#propose(args, signal, ({ session, seq, floor }) => {
          return { kind: "settle", session, seq, floor };
        });
      case "ask":
        return port.application.ask(text(args[0]), inputIn(args[1]), {
          ...PATIENT,
          ...holderIn(args.slice(2)),
          signal,
        });
      case "watch":
        return port.application.watch(text(args[0]), inputIn(args[1]), signal);
      case "range":
        return port.store.range(
          { ...valid(RANGE_REQUEST.decode(bytes(args[0]))), onlyLeased: args[1] === true },
          {
            ...PATIENT,
            signal,
            bytesMax: PACKET_BYTES_MAX,
          },
        );
      case "events":
        return port.store.watch(watchIn(bytes(args[0])), signal);
      default:
        throw new NotDone("unknown-call", `This member doesn't know the call ${word}: update it`);
    }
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
    const answer = await this.#cluster.propose(command as ClientCommand, { ...PATIENT, signal });
    if (answer.kind !== "opened") throw new NotDone("malformed", "No session was opened");
    this.#sessions.set(answer.session, Promise.resolve(true));
    return answer.session;
  }

  async #run(args: readonly unknown[], signal: Signal): Promise<unknown> {
    let invalid: Error | undefined;
    const commandAt = async (place: Place): Promise<ClientCommand> => {
      const [name, input, ...holder] = args.slice(4);
      const options = { ...holderIn(holder), signal };
      try {
        const command = await this.#cluster.callBytes(text(name), inputIn(input), options);
        return { kind: "apply", ...place, command };
      } catch (error) {
        if (!isRefused(error)) throw error;
        // A member with another validator may have accepted an earlier copy.
        invalid = error;
        return { kind: "settle", ...place };
      }
    };
    try {
      return await this.#propose(args, signal, commandAt);
    } catch (error) {
      const isVoid = error instanceof NotDone && error.reason === SETTLED;
      if (invalid !== undefined && isVoid) return encodeRefusal(invalid);
      throw error;
    }
  }

  #execute(args: readonly unknown[], signal: Signal): Promise<unknown> {
    return this.#propose(args, signal, (place) => {
      const command = valid(this.#cluster.storeBytes(bytes(args[4]), signal));
      return { kind: "apply", ...place, command };
    });
  }

  async #propose(
    [client, session, seq, floor]: readonly unknown[],
    signal: Signal,
    commandAt: (place: Place) => ClientCommand | Promise<ClientCommand>,
  ): Promise<unknown> {
    const place = { session: count(session), seq: count(seq), floor: count(floor) };
    const command = await commandAt(place);
    if (!(await this.#isOwn(secret(client), place.session))) return resultOf({ kind: "expired" });
    this.#check();
    return resultOf(await this.#cluster.propose(command, { ...PATIENT, signal }));
  }

  /** Without this, anybody could use up the numbers of another client, or of a member. */
  #isOwn(client: number, session: number): Promise<boolean> {
    let isOwn = this.#sessions.get(session);
    if (isOwn === undefined) {
      isOwn = this.#cluster.hasOpened(client, session);
      // After a failure, the next command looks again.
      isOwn.catch(() => this.#sessions.delete(session));
      this.#sessions.set(session, isOwn);
    }
    return isOwn;
  }
}

interface Place {
  readonly session: number;
  readonly seq: number;
  readonly floor: number;
}

function resultOf(answer: ClientAnswer<unknown>): unknown {
  switch (answer.kind) {
    case "applied":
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
function holderIn([key, token]: readonly unknown[]): Pick<PortCallOptions, "holder"> {
  return key === undefined ? {} : { holder: { key: bytes(key), token: count(token) } };
}

function inputIn(value: unknown): unknown {
  const wrapped = bytes(value);
  try {
    const [input] = decodeValue(wrapped) as readonly unknown[];
    return input;
  } catch {
    return malformed();
  }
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

function count(value: unknown): number {
  return Number.isSafeInteger(value) && Number(value) >= 0 ? Number(value) : malformed();
}

/** The number of a client. Those below belong to the directories of members. */
function secret(value: unknown): number {
  return count(value) >= CLIENT_MIN ? Number(value) : malformed();
}

function malformed(): never {
  throw new NotDone("malformed", "This member can't read the call: use one version everywhere");
}
