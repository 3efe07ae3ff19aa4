/** The only file of the package that knows a type of the platform. It uses nothing of it. */

import type { Signal } from "@holdfast/replica";

/** The platform's `AbortSignal`; where its type is unknown, the part that is used here. */
export type LeaseSignal = typeof globalThis extends { AbortSignal: { prototype: infer Native } }
  ? Native
  : Signal & { readonly reason: unknown };
