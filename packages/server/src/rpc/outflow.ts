/** Sends the responses of a stream in their order, without a promise while the client keeps up. */

import type { Paced } from "@holdfast/member";
import { assert } from "@holdfast/raft";
import { rpcError } from "../service/rpc-error.ts";
import type { Call } from "./call.ts";
import type { Send } from "./method.ts";

export class Outflow<R> {
  /** Set while responses wait, and no others may be pushed. An error then ends the call. */
  blocked: Promise<void> | undefined;
  readonly #call: Call;
  readonly #send: Send<R>;
  readonly #onUnblocked: () => void;

  constructor(call: Call, send: Send<R>, onUnblocked: () => void) {
    this.#call = call;
    this.#send = send;
    this.#onUnblocked = onUnblocked;
  }

  /** A response is taken once the client has received those before it. Throws like `Send`. */
  push(responses: Paced<R> | Promise<Paced<R>>): void {
    assert(this.blocked === undefined, "outflow.push: earlier responses still wait");
    const rest =
      responses instanceof Promise
        ? responses.then((all) => this.#sendAll(all[Symbol.iterator]()))
        : this.#sendAll(responses[Symbol.iterator]());
    if (rest !== undefined) this.blocked = this.#waitFor(rest);
  }

  /** Like `push`, while the call isn't over. */
  pushOne(response: R): void {
    assert(this.blocked === undefined, "outflow.pushOne: earlier responses still wait");
    const sent = this.#send(response);
    if (sent !== undefined) this.blocked = this.#waitFor(sent);
  }

  #sendAll(responses: Iterator<R | Promise<void>>): Promise<void> | undefined {
    while (!this.#call.signal.aborted) {
      const next = responses.next();
      if (next.done === true) break;
      const sent = next.value instanceof Promise ? next.value : this.#send(next.value);
      if (sent !== undefined) return sent.then(() => this.#sendAll(responses));
    }
    return undefined;
  }

  async #waitFor(rest: Promise<void>): Promise<void> {
    await rest.catch((error: unknown) => this.#call.fail(rpcError(error)));
    this.blocked = undefined;
    this.#onUnblocked();
  }
}
