/**
 * The limits of the product for which the simulator excuses a check. A condition that is hidden in
 * a checker or a plan turns a promise off without anyone noticing, so each one is listed here, with
 * the sentence that tells users about it. A test looks for that sentence, and a campaign counts how
 * often each exemption is used.
 *
 * An exemption excuses one check and removes no combination: the run goes on, and all other checks
 * still apply. Call `excuses` only when the check would fail, so that an exemption which the
 * product no longer needs shows up as unused.
 */

export interface Exemption {
  /** The check that may fail. */
  readonly check: string;
  /** When it may fail. */
  readonly condition: string;
  /** The page of the manual that states the limit, relative to `docs`. */
  readonly page: string;
  /** The words on that page. Line breaks don't matter. */
  readonly sentence: string;
}

export const EXEMPTIONS = {
  "unread-value": {
    check: "packs: a damaged one is listed again",
    condition: "values leave memory, and the damage is in a value that nothing has read",
    page: "internals/protocol.md",
    sentence: "A start verifies only the rows of a checkpoint that is larger than the cache.",
  },
  "log-on-slow-disk": {
    check: "lease.signal: outlasts slow reads",
    condition: "reads are slow, and memory holds only the end of the log",
    page: "internals/memory.md",
    sentence:
      "They also wait on a member that is so far behind that it reads its log from the disk.",
  },
  "departed-learner": {
    check: "deploy: the new command runs",
    condition: "a replica was scaled away or replaced, and the leader has yet to forget it",
    page: "guide/changing-code.md",
    sentence:
      "The upgrade waits for all members, and one of them is down or still has the old code.",
  },
} as const;

export type ExemptionName = keyof typeof EXEMPTIONS;
