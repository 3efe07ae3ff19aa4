/**
 * What each kind of difference stops. `verdicts.ts` finds the differences, and the status, the
 * snapshot gate, the quarantine and the hand-over all read this table.
 *
 * - `code`: the condition that the member reports.
 * - `gate`: the situation in which that puts the member, for `state/snapshot-gate.ts`.
 *   `unchecked` lasts only until a majority has shown that it shares the member's state.
 * - `serves`: whether callers get answers from the part that differs. A member that doesn't serve
 *   also hands over, because a leader sends its state to members that lag behind (application-15).
 */
export const EFFECTS = {
  /** Commands have returned different results. The next round shows if the states differ too. */
  results: { code: "differs", gate: "unchecked", serves: true },
  /** The same for a machine with its own `snapshot`, where results are the only evidence. */
  "opaque-results": { code: "differs", gate: "differing", serves: true },
  /** States or stores differ, and no majority agrees. */
  dispute: { code: "differs", gate: "differing", serves: true },
  /** A dispute in which this member is the likely cause, so a rollout must stop at it. */
  suspect: { code: "differs-suspect", gate: "differing", serves: true },
  /** A majority has another state or store. */
  outvoted: { code: "differs-quarantined", gate: "differing", serves: false },
  /** The replay of the log has given another state than the member had before its restart. */
  replay: { code: "differs-quarantined", gate: "differing", serves: false },
} as const;

export type DifferenceKind = keyof typeof EFFECTS;

export function isQuarantined(difference: { readonly kind: DifferenceKind } | undefined): boolean {
  return difference !== undefined && !EFFECTS[difference.kind].serves;
}
