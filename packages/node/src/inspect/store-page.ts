/** The response of `GET /store`: what a member has besides keys, for people and the live page. */

import type { HeldName, MapSize } from "@holdfast/library";
import type { WorkProblem } from "./problems.ts";
import type { SchedulesPage } from "./schedule-page.ts";
import type { MachineStatus } from "./status-page.ts";

export interface StorePage {
  readonly revision: number;
  /** Reads at a lower revision are refused. -1 before the first compaction. */
  readonly compactedRevision: number;
  /** Keys and values written since the last compaction, the current ones included. */
  readonly historyBytes: number;
  readonly leaseCount: number;
  /** Those of them that keep the marks of jobs and the records of schedules. */
  readonly jobLeaseCount: number;
  /** At most 100 of the others, those that end first. */
  readonly leases: readonly LeasePage[];
  /** Watches through this server. */
  readonly watcherCount: number;
  /** At most 100. */
  readonly watchers: readonly WatcherPage[];
  /** Locks, leaders and semaphores. */
  readonly locks: ListPage<LockPage>;
  readonly maps: ListPage<MapSize>;
  readonly schedules: SchedulesPage;
  /** What is wrong with those schedules and with locks. */
  readonly problems?: readonly WorkProblem[];
  /** That of this member. A page server has one for each member that answers. */
  readonly machines: readonly MachinePage[];
}

export interface ListPage<T> {
  /** At most 100, in the order of their names. */
  readonly first: readonly T[];
  readonly count: number;
  /** False if there were too many keys to look at all. Locks then come from an earlier scan. */
  readonly isWhole: boolean;
}

/** With at most 10 holders and 10 waiters, the first ones. */
export interface LockPage extends HeldName {
  /** All holders and waiters. */
  readonly queued: number;
}

export interface MachinePage extends MachineStatus {
  readonly id: number;
  /** Since the start of the process, with the replay of its log. */
  readonly failures: readonly FailurePage[];
}

/** A command that has thrown something other than a refusal. */
export interface FailurePage {
  readonly command: string;
  readonly count: number;
  /** What happened the last time. */
  readonly text: string;
}

export interface LeasePage {
  /** In hexadecimal digits, as etcdctl prints it. */
  readonly id: string;
  /** How long it lives after a renewal. */
  readonly ttlSeconds: number;
  /** How long it still lives. */
  readonly leftMs: number;
  readonly keyCount: number;
  /** At most 10, the first ones. */
  readonly keys: readonly LeasedKey[];
}

export interface LeasedKey {
  /** In base64. */
  readonly key: string;
  readonly createRevision: number;
}

export interface WatcherPage {
  /** In base64, like `rangeEnd`, which is empty for a single key. */
  readonly key: string;
  readonly rangeEnd: string;
  /** The address of the client. */
  readonly client: string;
  /** Events that it was sent. */
  readonly events: number;
  /** Revisions that it has not been sent yet, or looked at. */
  readonly behind: number;
}
