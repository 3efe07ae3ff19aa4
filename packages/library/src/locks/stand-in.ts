/**
 * A task may still be working when `close` has to resolve. Its name must stay taken, but the port
 * must close: the directory and the address of a member may be needed again. So the leases move to
 * a stand-in, which is a client that only renews them and stores the ends of their tasks (locks-6).
 */

import type { Clock } from "@holdfast/replica";
import type { Platform, StandIn } from "../platform.ts";
import type { StorePort } from "../store-port.ts";
import { settles } from "../waiting/signals.ts";
import { RELEASE_MS } from "./lease.ts";

/** Gives leases a platform whose store and timers can be replaced by those of a stand-in. */
export class StandInSwitch {
  readonly platform: Platform;
  readonly #own: Platform;
  #current: Pick<StandIn, "store" | "clock">;

  constructor(own: Platform) {
    this.#own = own;
    this.#current = own;
    const clock: Clock = {
      now: () => own.clock.now(),
      setTimer: (delayMs, run) => this.#current.clock.setTimer(delayMs, run),
      soon: (run) => this.#current.clock.soon(run),
    };
    const store: StorePort = {
      execute: (command, options) => this.#execute(command, options),
      range: (request, options) => this.#current.store.range(request, options),
      watch: (request, signal) => this.#current.store.watch(request, signal),
    };
    Object.defineProperty(store, "timeoutMs", { get: () => own.store.timeoutMs });
    Object.defineProperty(store, "isDiskStalled", { get: () => own.store.isDiskStalled });
    this.platform = { ...own, clock, store };
  }

  /** Opens a stand-in and switches to it. Resolves with undefined if the host can't make one. */
  async open(): Promise<StandIn | undefined> {
    const standIn = await this.#own.openStandIn?.().catch(() => undefined);
    this.#current = standIn ?? this.#own;
    return standIn;
  }

  #execute(...[command, options]: Parameters<StorePort["execute"]>) {
    const answer = this.#current.store.execute(command, options);
    // Nothing of a stand-in keeps the process alive, so this timer does that for the last writes.
    if (
      this.#current !== this.#own &&
      (command.kind === "txn" || command.kind === "lease-revoke")
    ) {
      void settles(this.#own.clock, answer, { timeoutMs: RELEASE_MS });
    }
    return answer;
  }
}
