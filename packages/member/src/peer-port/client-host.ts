/** What a member must offer, so that it can serve clients. */

import type {
  ClusterPort,
  Leader,
  OperatorRequest,
  PortCallOptions,
} from "@holdfast/cluster/internal";
import type { ClientAnswer, ClientCommand, Signal } from "@holdfast/replica";

export interface ClientHost {
  /** 0 while the member has no cluster yet. */
  readonly clusterId: number;
  /** Where the members can be reached, `host:port`. */
  readonly members: readonly string[];
  /** Whether the member knows the leader. Otherwise clients go to another member. */
  readonly isLed: boolean;
  /** Where clients that make many calls should go. An address is one of `members`. */
  readonly leader: Leader;
  /** Undefined on a member without a declared machine, which serves only operators. */
  readonly cluster: ServedCluster | undefined;
  /**
   * Answers an operator, with a value of the codec or with chunks of bytes. `isTrusted` says that
   * the caller has a certificate or is on this machine. `check` throws once the caller is no longer
   * served, which a member may learn while it waits: call it before each attempt at a change.
   */
  operate(request: OperatorRequest, isTrusted: boolean, check?: () => void): Promise<unknown>;
}

/**
 * Why the other end of a connection isn't served now, if so. Without a request, that is about the
 * calls of clients.
 */
export type Guard = (request?: OperatorRequest) => string | undefined;

/** Machine and store, for the clients of a member. */
export interface ServedCluster {
  /** For reads and watches. */
  readonly port: ClusterPort;
  /** Has a reason while the clients must go to other members, as this one differs from them. */
  readonly barrier?: { readonly why: string | undefined };
  /**
   * The bytes to propose for a call of the machine, with an encoded input. Throws or rejects with
   * `NotDone` unless every member knows the command, and with `Refused` if the input is invalid.
   */
  callBytes(
    name: string,
    input: Uint8Array,
    options: PortCallOptions,
  ): Uint8Array | Promise<Uint8Array>;
  /** Like `ask` of the port, without a copy of the input. */
  answer(name: string, input: unknown, options: PortCallOptions): Promise<Uint8Array>;
  /**
   * The bytes to propose for an encoded command of the store; undefined if it isn't valid. Its
   * space is reserved until `ended` fires. Throws `NotDone` if the quota leaves none.
   */
  storeBytes(command: Uint8Array, ended: Signal): Uint8Array | undefined;
  /** See `ClientCommands`. */
  propose(
    command: ClientCommand,
    options: { readonly signal: Signal; readonly timeoutMs: number },
  ): Promise<ClientAnswer<unknown>>;
  /** Whether this client has opened the session, and it hasn't ended. */
  hasOpened(client: number, session: number): Promise<boolean>;
}
