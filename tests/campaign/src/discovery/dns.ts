/** The DNS name of one deployment, with the faults of real resolvers (fault:dns-wrong). */

import type { Clock } from "@holdfast/replica";
import type { Dice } from "@holdfast/sim";

export const DNS_FAULTS = ["late", "cached", "partial", "empty", "failing"] as const;

/** The age of the oldest answer in a cache. */
const CACHE_MS = 15_000;
const LATE_MS = 6000;

/** No replica ever has it. */
export const SILENT_ADDRESS = "9999:1";

export class Dns {
  /** The name also has `SILENT_ADDRESS`, as for a pod on a host that has died. */
  hasSilentAddress = false;
  /** Each lookup has this fault, or with a small chance none. */
  fault: (typeof DNS_FAULTS)[number] | undefined;
  /** When a lookup last had a fault. */
  faultyAt: number = Number.NEGATIVE_INFINITY;
  readonly #clock: Clock;
  readonly #dice: Dice;
  /** Each state of the name, the newest last. */
  readonly #history: { readonly at: number; readonly addresses: readonly string[] }[] = [];

  constructor(clock: Clock, dice: Dice) {
    this.#clock = clock;
    this.#dice = dice;
  }

  set(addresses: readonly string[]): void {
    this.#history.push({ at: this.#clock.now(), addresses });
  }

  /** `sleep` waits in the process that asks. */
  async lookUp(sleep: (ms: number) => Promise<void>): Promise<readonly string[]> {
    const dice = this.#dice;
    const fault = dice.chance(85) ? this.fault : undefined;
    if (fault !== undefined) this.faultyAt = this.#clock.now();
    const asOf = this.#clock.now() - (fault === "cached" ? dice.between(0, CACHE_MS) : 0);
    const listed = this.#history.findLast(({ at }) => at <= asOf)?.addresses ?? [];
    const addresses = this.hasSilentAddress ? [...listed, SILENT_ADDRESS] : listed;
    await sleep(fault === "late" ? dice.between(0, LATE_MS) : 1);
    if (fault === "failing") throw new Error("DNS doesn't answer");
    if (fault === "empty") return [];
    return fault === "partial" ? addresses.filter(() => dice.chance(60)) : addresses;
  }
}
