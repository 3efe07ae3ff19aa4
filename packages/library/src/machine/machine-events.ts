/** What the machines of a member report, for its log, its events and its metrics. */

export interface MachineEvent {
  readonly kind:
    | "command-failed"
    | "timer-refused"
    | "slow-command"
    | "atomic-ignored"
    | "unstorable"
    | "first-state"
    | "old-client"
    | "upgraded"
    | "upgrade-failed"
    | "orphaned-timers"
    | "differs"
    | "adopted"
    | "adopt-failed"
    | "set-aside"
    | "saved-state"
    | "quota"
    | "priority"
    | "members"
    | "other-cluster"
    | "unproven"
    | "history"
    | "heap"
    | "backup"
    | "backup-failed"
    | "restored"
    | "task";
  /** Events of a kind with the same subject are repetitions: a command, a path. */
  readonly subject: string;
  /** The predicate of a sentence about this member. */
  readonly text: string;
  /** What the application's code has thrown. */
  readonly thrown?: unknown;
  /**
   * Many `task` reports may share one line of the log. That line goes only to the log, and each
   * report goes only to `events()`. Default: both get it.
   */
  readonly only?: "log" | "events";
}

export type Observe = (event: MachineEvent) => void;

/** `flaw` is the message of a `ValueError`. */
export function unstorable(flaw: string): MachineEvent {
  const text = `can't take snapshots until a command removes this from its state: ${flaw}`;
  return { kind: "unstorable", subject: "state", text };
}

export function compacted(revision: number, bytesMax: number): MachineEvent {
  const why = `as its history exceeded ${Number((bytesMax / 1e6).toFixed(1))} MB`;
  const remedy = "if clients need older revisions, raise --history-mb or historyBytesMax";
  const text = `compacted the store to revision ${revision}, ${why}: ${remedy}`;
  return { kind: "history", subject: "", text };
}

export function compactedPastDamage(revision: number): MachineEvent {
  const why = "as a damaged file has lost older values. The current values are saved again";
  const text = `compacted the store to revision ${revision}, ${why}: check the disk`;
  return { kind: "history", subject: "", text };
}

export function upgradeFailed(running: number, why: string): string {
  const remedy = "correct it, and raise the version again";
  return `stays at version ${running} of the machine, as upgrade has failed${why}; ${remedy}`;
}
