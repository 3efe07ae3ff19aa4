/**
 * Grants a lease with the transaction that first uses it (locks-15). A writer can't know which
 * release will take its command. Before cluster format 6 the grant is left out, so the store
 * refuses the transaction, and the writer sends the grant as a command of its own.
 */

import type { Command, CommandResponse } from "@holdfast/kv";
import { NotDone } from "../errors.ts";
import type { Platform } from "../platform.ts";
import { type CallOptions, Deadline } from "../waiting/deadline.ts";
import { settles } from "../waiting/signals.ts";
import { answerOf, isRefusal } from "./store-answer.ts";

type Txn = Extract<Command, { readonly kind: "txn" }>;

interface Grant {
  readonly id: bigint;
  readonly ttlS: number;
  /** Gets the answer to each command that may grant the lease, as soon as that is sent. */
  requested?(answer: Promise<CommandResponse>): void;
}

/** After a grant was left out, the next ones are sent separately for this long. */
const SEPARATE_MS = 10_000;

export class Grants {
  readonly #platform: Platform;
  #separateUntil = Number.NEGATIVE_INFINITY;
  /** The answer to the last transaction that had its grant with it. */
  #lastJoined: Promise<unknown> | undefined;

  constructor(platform: Platform) {
    this.#platform = platform;
  }

  /** Whether a grant takes an entry of its own, even if its transaction does nothing. */
  get areSeparate(): boolean {
    return this.#platform.clock.now() < this.#separateUntil;
  }

  /** Like `StorePort.execute`. Also rejects if the lease is refused, or ends before it is used. */
  async execute(txn: Txn, lease: Grant, limits: CallOptions): Promise<CommandResponse> {
    const { store, clock } = this.#platform;
    const grant = { id: lease.id, ttl: lease.ttlS };
    const options = new Deadline(clock, limits);
    if (this.areSeparate) {
      // Earlier calls may have to send their transactions again, and must not be overtaken.
      await settles(clock, this.#lastJoined, options);
    } else {
      const answer = store.execute({ grant, ...txn }, options);
      this.#lastJoined = answer;
      lease.requested?.(answer);
      const response = await answer;
      if (!isRefusal(response, "lease-not-found")) return response;
      this.#separateUntil = clock.now() + SEPARATE_MS;
    }
    const answer = store.execute({ kind: "lease-grant", ...grant }, options);
    lease.requested?.(answer);
    const [granted, first] = await Promise.all([answer, store.execute(txn, options)]);
    if (!isRefusal(first, "lease-not-found")) return first;
    if (!isRefusal(granted, "lease-exists")) answerOf("lease-grant", granted);
    // The transaction has overtaken the grant.
    const second = await store.execute(txn, options);
    if (!isRefusal(second, "lease-not-found")) return second;
    throw new NotDone("lease-ended", "The cluster was so slow that the lease has ended");
  }
}
