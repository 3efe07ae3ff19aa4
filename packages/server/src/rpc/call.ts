/** One call of a method, whether it came by gRPC or through the JSON gateway. */

import type { Caller } from "@holdfast/kv";
import { Deadline, JoinedSignal } from "@holdfast/library";
import type { Clock } from "@holdfast/replica";
import type { Session } from "../auth/session.ts";
import type { RpcError } from "../service/rpc-error.ts";
import type { Debtor } from "./backlog.ts";

/** Who may call while auth is enabled. For a user, the store also checks the keys. */
export type Access = "anyone" | "user" | "root";

/** The other end of a connection. */
export interface Peer {
  /** `host:port`. */
  readonly address: string;
  /** The common name in its verified certificate. */
  readonly name?: string | undefined;
}

export interface Metadata {
  /** `name` is in lower case. */
  metadata(name: string): string | undefined;
}

const TIMEOUT = /^(\d{1,8})([HMSmun])$/;
const UNIT_MS: Record<string, number> = { H: 3.6e6, M: 6e4, S: 1e3, m: 1, u: 1e-3, n: 1e-6 };
/** A timer may fire this early. */
const TIMER_SLACK_MS = 1;

export class Call {
  readonly format: "protobuf" | "json";
  readonly peer: Peer;
  /** Fires when the call is over. A method must then return soon. */
  readonly signal: JoinedSignal = new JoinedSignal();
  /** From a valid `grpc-timeout`, counted from the arrival of the headers. */
  deadline: Deadline | undefined = undefined;
  /** Only for `Deadlines`. */
  isTimed = false;
  /** What its method or route needs. */
  access: Access = "root";
  /** Undefined if the client hasn't signed in. */
  session: Session | undefined = undefined;
  /**
   * The request as it has arrived, for the log. Undefined if it has unknown fields: a later release
   * would apply such an entry otherwise than this one.
   */
  encoded: Uint8Array | undefined = undefined;
  /** Why the server has ended the call. */
  failure: RpcError | undefined = undefined;
  /** What the method holds for responses. It counts while the client keeps the call waiting. */
  heldBytes = 0;
  /** Breaks off the response. Undefined for a call without a client. */
  transport: Pick<Debtor, "evict"> | undefined = undefined;
  /** Set once it has held a large response: see `KvService.hold`. */
  debtor: Debtor | undefined = undefined;
  readonly #request: Metadata;

  constructor(format: Call["format"], peer: Peer, request: Metadata, clock: Clock) {
    this.format = format;
    this.peer = peer;
    this.#request = request;
    const timeout = request.metadata("grpc-timeout");
    if (timeout === undefined) return;
    const [, count, unit = ""] = TIMEOUT.exec(timeout) ?? [];
    const timeoutMs = Number(count) * Number(UNIT_MS[unit]);
    if (timeoutMs >= 0) this.deadline = new Deadline(clock, { timeoutMs });
  }

  get isLate(): boolean {
    return this.deadline !== undefined && this.deadline.timeoutMs < TIMER_SLACK_MS;
  }

  /** Undefined while auth is disabled, and if the client isn't signed in any more. */
  get caller(): Caller | undefined {
    return this.session?.isValid === true ? this.session : undefined;
  }

  metadata(name: string): string | undefined {
    return this.#request.metadata(name);
  }

  /** Ends the call with an error, unless it is over. */
  fail(error: RpcError): void {
    if (this.signal.aborted) return;
    this.failure = error;
    this.signal.fire();
  }
}
