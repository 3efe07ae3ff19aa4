/** What a member tells its peers about itself. `reports.ts` sends and receives it. */

import type { NodeId } from "@holdfast/raft";

/**
 * The worst that a member's conditions say about its leading: see `health.ts`. A member that
 * `pauses` is fit between its pauses.
 */
export type Leadership = "fit" | "pauses" | "unfit" | "resigns";

export interface OwnReport {
  readonly leadership: Leadership;
  /** The members that this voter has no connection to. */
  readonly unreached?: readonly NodeId[];
  readonly lacksMemory: boolean;
  readonly lacksDisk: boolean;
  /** Whether it has the memory for an `upgrade`. It measures that only while one is pending. */
  readonly canCopyState?: boolean;
  /** They replace the quotas in the member's hello. A member without a budget has none. */
  readonly quotaBytes?: number;
  readonly memoryQuotaBytes?: number;
}

/** A report is valid for one start of a member, and `serial` counts its changes since then. */
export interface PeerReport extends OwnReport {
  readonly start: number;
  readonly serial: number;
}

/** Whether the member with this report can take part in a quorum for new data, and keep it. */
export function canStore(report: OwnReport | undefined): boolean {
  return report === undefined || !(report.lacksDisk || report.leadership === "resigns");
}
