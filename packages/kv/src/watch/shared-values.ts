/**
 * Lets all watches hold one copy of a large value, however far apart they read it (cache-11). The
 * references are weak, so a value stays only while some reader has it. Each watch still reads the
 * value before it drops its own copy, so that no read of the disk depends on the garbage collector.
 */

import { keyText } from "../key-text.ts";
import type { WatchEvent } from "./recent-events.ts";

const LARGE_BYTES = 4096;
const SWEEP_STEP = 1024;

export class SharedValues {
  readonly #values = new Map<string, WeakRef<Uint8Array>>();
  #sweepAt = SWEEP_STEP;

  /** Replaces values by the equal ones that other watches hold. All values must have arrived. */
  share(events: readonly WatchEvent[]): void {
    for (const { kv } of events) {
      if (kv.value.length < LARGE_BYTES) continue;
      const id = `${kv.modRevision} ${kv.version} ${keyText(kv.key)}`;
      const value = this.#values.get(id)?.deref();
      if (value === undefined) this.#values.set(id, new WeakRef(kv.value));
      else Object.assign(kv, { value });
    }
    if (this.#values.size < this.#sweepAt) return;
    for (const [id, value] of this.#values) if (!value.deref()) this.#values.delete(id);
    this.#sweepAt = 2 * this.#values.size + SWEEP_STEP;
  }
}
