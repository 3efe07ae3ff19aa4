/** Settings that a user or a campaign can fix before a plan is drawn. */

import type { FaultKind } from "../faults/faults.ts";
import type { Knobs, Load } from "./settings.ts";

export interface Profile {
  /** Size of the cluster, or sizes to choose from; 1 to 9. */
  readonly nodes?: number | readonly number[] | undefined;
  /** Node ids are 1, 2, 3 and so on, and the cluster is founded before the run. */
  readonly isPlain?: boolean | undefined;
  /** Length of the first phase, in ms. */
  readonly safetyMs?: number | undefined;
  /**
   * All of these kinds and no others. `all`: every kind that a cluster can survive; `none`: no
   * faults. With any of these, a plan follows a recipe only if one is named.
   */
  readonly faults?: readonly FaultKind[] | "none" | "all" | undefined;
  /** One of `RECIPE_NAMES`, or `none`. */
  readonly recipe?: string | undefined;
  readonly load?: Partial<Load> | undefined;
  /** For all nodes. Throws `ConfigError` if the core refuses them. */
  readonly knobs?: Knobs | undefined;
}
