/** Collects the features and the exemptions that one run has used, for the campaign's summary. */

import type { ExemptionName } from "./exemptions.ts";
import type { RunFeature } from "./features.ts";

export interface Usage {
  readonly features?: readonly RunFeature[];
  /** How often each exemption has excused its check. */
  readonly exempted?: Readonly<Record<string, number>>;
}

export class RunUsage {
  readonly #features = new Set<RunFeature>();
  readonly #exempted: Record<string, number> = {};

  get usage(): Usage {
    return { features: [...this.#features].sort(), exempted: { ...this.#exempted } };
  }

  /** Call it where the feature takes effect. A run may ignore a field of its plan. */
  uses(...features: readonly RunFeature[]): void {
    for (const feature of features) this.#features.add(feature);
  }

  /** Returns `applies`, and counts it. Write `isKept || judge.excuses(name, condition)`. */
  excuses(name: ExemptionName, applies: boolean): boolean {
    if (applies) this.#exempted[name] = (this.#exempted[name] ?? 0) + 1;
    return applies;
  }
}
