/** Connects to an address whose host may be a name, and knows what DNS has to do with a failure. */

import type { LookupFunction, Socket } from "node:net";
import type { Address } from "../basics/address.ts";
import { Resolver, unanswered } from "./resolver.ts";
import { reasonOf, type Transport } from "./transport.ts";

/** One for the process, like the thread pool that it protects. */
const RESOLVER = new Resolver();

export class Dial {
  readonly socket: Socket;
  /** The other machine has accepted the connection. Its process may not have seen that yet. */
  isAccepted: boolean;
  readonly #dialsWith: Transport["dialsWith"];
  /** Why DNS hasn't given a fresh address. Undefined once the other side is reached. */
  #problem: string | undefined;
  /** The name whose lookup hasn't ended. */
  #awaitedHost: string | undefined;
  #hasAddress = false;
  #stopWaiting: (() => void) | undefined;

  /** Calls `onReady` once data can be sent. A failure is an event of the socket. */
  constructor(transport: Transport, { host, port }: Address, onReady: () => void) {
    this.#dialsWith = transport.dialsWith;
    // Node doesn't call it for an IP address.
    const lookup: LookupFunction = (_, { all }, done) => {
      this.#awaitedHost = host;
      this.#stopWaiting = RESOLVER.resolve(host, ({ addresses, problem }) => {
        const [first] = addresses;
        this.#awaitedHost = undefined;
        this.#problem = problem;
        this.#hasAddress = first !== undefined;
        if (first === undefined) done(new Error(problem), []);
        else if (all === true) done(null, [...addresses]);
        else done(null, first.address, first.family);
      });
    };
    this.socket = transport.connect({ host, port, lookup }, onReady);
    // A detour gives a socket that is connected already.
    this.isAccepted = !this.socket.connecting;
    this.socket.once("close", () => this.#stopWaiting?.());
    this.socket.once("connect", () => {
      this.isAccepted = true;
      this.#problem = undefined;
    });
  }

  get isResolving(): boolean {
    return this.#awaitedHost !== undefined;
  }

  /** Why it failed, given an error of the socket or the words for a timeout. */
  explain(cause: Error | string): string {
    if (this.#awaitedHost !== undefined) return unanswered(this.#awaitedHost);
    const why = typeof cause === "string" ? cause : reasonOf(cause, this.#dialsWith);
    if (this.#problem === undefined) return why;
    return this.#hasAddress ? `${this.#problem}, and at its last address: ${why}` : this.#problem;
  }
}
