/** `HOLDFAST_PRIORITY`, for a server without `--priority`. */

import { priorityFromEnv } from "@holdfast/node";
import { lineOf, UsageError } from "../program/cli-error.ts";
import type { Settings } from "../program/flags.ts";

/** Throws `UsageError`. */
export function priorityVariable(
  settings: Settings,
  env: Readonly<Record<string, string | undefined>> = process.env,
): { readonly priority?: number } {
  try {
    return settings.has("priority") ? {} : priorityFromEnv(env);
  } catch (cause) {
    throw new UsageError(lineOf(cause), { cause });
  }
}
