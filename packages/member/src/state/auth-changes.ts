/** Wakes calls that are waiting when users or roles change, so that they check their permission. */

import type { Store } from "@holdfast/kv";
import type { Clock, Timer } from "@holdfast/replica";

/** A series of changes wakes each call once in this time. No call sends data without a check. */
const DELAY_MS = 100;
const DISABLED = -1;

export class AuthChanges {
  readonly listeners: Set<() => void> = new Set();
  readonly #store: Store;
  readonly #clock: Clock;
  #revision = DISABLED;
  #timer: Timer | undefined;
  /** A closing member still applies entries, and its clients may still open watches. */
  #isClosed = false;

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
    if (this.#timer !== undefined || this.listeners.size === 0 || this.#isClosed) return;
    this.#timer = this.#clock.setTimer(DELAY_MS, () => {
      this.#timer = undefined;
      for (const listener of [...this.listeners]) listener();
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.listeners.clear();
  }
}
