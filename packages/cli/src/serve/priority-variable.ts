/** `HOLDFAST_PRIORITY`, for a server without `--priority`. */

import { priorityFromEnv } from "@holdfast/node";
import { asUsage } from "../program/cli-error.ts";
import type { Settings } from "../program/flags.ts";

/** Throws `UsageError`. */
export function priorityVariable(
  settings: Settings,
  env: Readonly<Record<string, string | undefined>> = process.env,
): { readonly priority?: number } {
  return settings.has("priority") ? {} : asUsage(() => priorityFromEnv(env));
}
