/** The load of a plan, as release fc882c7 described it. */

import type { Load as PlannedLoad } from "../../plan/settings.ts";

export interface Load extends PlannedLoad {
  /** What the clients of `createWorkload` work on. Today's plans name none, and get `key-value`. */
  readonly model?: "register" | "key-value" | "append-list" | "counter";
}
