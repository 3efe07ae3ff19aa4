/** What the state machines of a member get from their host, before and after the replay. */

import type { Command, PackSizes } from "@holdfast/kv";
import type { AnyMachine, ApplicationMachineOptions, Observe } from "@holdfast/library";
import type { Clock } from "@holdfast/replica";
import type { Budget } from "../basics/budget.ts";
import type { MemberReplica } from "../basics/member-replica.ts";
import type { MemberSettings } from "../basics/settings.ts";
import type { CopyFolder } from "../consistency/copy-files.ts";
import type { Witness } from "../consistency/shadows.ts";
import type { QuotaReports } from "../space/quota.ts";

export interface MemberMachineOptions extends MemberSettings {
  /** The machine in the user's options. */
  readonly declared: AnyMachine | undefined;
  readonly clock: Clock;
  /** The wall clock, in ms since 1970. */
  readonly date: () => number;
  /** A random integer that outsiders can't guess, from 0 to 2^32 - 1. */
  readonly hashSeed: number;
  readonly observe?: Observe;
  readonly onRunning?: ApplicationMachineOptions["onRunning"];
  readonly checksScans?: ApplicationMachineOptions["checksScans"];
  readonly aheadBytes?: ApplicationMachineOptions["aheadBytes"];
  readonly heap?: ApplicationMachineOptions["heap"];
  readonly keyedHash?: ApplicationMachineOptions["keyedHash"];
  /** Only `testCluster` has one. */
  readonly witness?: Witness | undefined;
  /** Default: a state that is replaced is not kept. */
  readonly folder?: CopyFolder | undefined;
  /** Commands after which the member asks for a snapshot in any case. Default: no limit. */
  readonly logCommandsMax?: number | undefined;
  /** The member asks for no snapshots to keep its log short. */
  readonly hasFixedSnapshots?: boolean | undefined;
  /** The log may have begun with servers of 0.2: see `MemberMachine.isStoreOnly`. */
  readonly isServer?: boolean | undefined;
  /** The part of `quotaBytes` that may be keys, and values that stay in memory. Default: all. */
  readonly memoryQuotaBytes?: number | undefined;
  /** The memory that one response of the store may take, however high the quota is. */
  readonly responseBytesMax?: number | undefined;
  /** Default: only the quota limits the store, whatever memory and disk space are left. */
  readonly budget?: Budget | undefined;
  /** Only tests set them. */
  readonly packSizes?: PackSizes | undefined;
}

/** What the machine gets once the log has been replayed: the replica doesn't exist before. */
export interface Runtime {
  readonly replica: MemberReplica;
  readonly headroom?:
    | { readonly reports: QuotaReports; noteWritten(bytes: number): void }
    | undefined;
  /** Tells the consistency checker that there is work. */
  wake(isUrgent: boolean): void;
  /** Has the leader compact the store. Resolves with whether this member has done that. */
  readonly compact: (revision: number) => Promise<boolean>;
  /** Writes to the store as the member itself. */
  readonly write: (command: Command) => Promise<unknown>;
  /** See `MachineHooks`. */
  afterLastEntry(isOrderly: boolean): Promise<void>;
}
