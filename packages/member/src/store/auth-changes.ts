/** Wakes calls that are waiting when users or roles change, so that they check their permission. */

import type { Store } from "@holdfast/kv";
import type { Clock } from "@holdfast/replica";

/** A series of changes wakes each call once in this time. No call sends data without a check. */
const DELAY_MS = 100;
const DISABLED = -1;

export class AuthChanges {
  readonly listeners: Set<() => void> = new Set();
  readonly #store: Store;
  readonly #clock: Clock;
  #revision = DISABLED;
  #isDue = false;

  constructor(store: Store, clock: Clock) {
    this.#store = store;
    this.#clock = clock;
  }

  /** Call this whenever the store may have changed. */
  check(): void {
    const { auth } = this.#store;
    const revision = auth.isEnabled ? auth.revision : DISABLED;
    if (revision === this.#revision) return;
    this.#revision = revision;
    if (this.#isDue || this.listeners.size === 0) return;
    this.#isDue = true;
    this.#clock.setTimer(DELAY_MS, () => {
      this.#isDue = false;
      for (const listener of [...this.listeners]) listener();
    });
  }
}
