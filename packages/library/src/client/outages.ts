/** Decides when a client reports an outage: once, and again if its cause changes. */

import type { Clock } from "@holdfast/replica";

/** A member that stops gives several errors in a row, which all have the same cause. */
const SETTLING_MS = 1000;
/** An election ends sooner. */
const UNSERVED_MS = 5000;
/** During an outage, members send a client away more often than this, so a longer gap ends it. */
const SERVED_MS = 4500;

export class Outages {
  readonly #clock: Clock;
  #unreached: { readonly since: number; readonly causes: Set<string> } | undefined;
  #unserved = { since: 0, lastAt: Number.NEGATIVE_INFINITY, causes: new Set<string>() };

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** A member has answered. */
  reached(): void {
    this.#unreached = undefined;
  }

  /** All members have failed, for these reasons. Returns whether that is news. */
  unreached(whys: readonly string[]): boolean {
    const [now, isFirst] = [this.#clock.now(), this.#unreached === undefined];
    this.#unreached ??= { since: now, causes: new Set() };
    const { since, causes } = this.#unreached;
    const hasChanged = addCauses(causes, whys);
    return isFirst || (hasChanged && now - since >= SETTLING_MS);
  }

  /** A member has sent the client away, as it can't follow a leader. Returns whether to say so. */
  unserved(why: string): boolean {
    const now = this.#clock.now();
    if (now - this.#unserved.lastAt > SERVED_MS)
      this.#unserved = { since: now, lastAt: now, causes: new Set() };
    this.#unserved.lastAt = now;
    return now - this.#unserved.since >= UNSERVED_MS && addCauses(this.#unserved.causes, [why]);
  }
}

/** Returns whether one is new. Different numbers don't make it a different cause. */
function addCauses(causes: Set<string>, whys: readonly string[]): boolean {
  const { size } = causes;
  for (const why of whys) causes.add(why.replaceAll(/\d+/g, ""));
  return causes.size > size;
}
