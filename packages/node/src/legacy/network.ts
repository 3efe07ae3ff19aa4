/** The network with the options and reports of release fc882c7. */

import * as tcp from "../network/network.ts";
import type * as current from "../network/report.ts";

/** @deprecated Use `RejectReason` of `holdfast/replica`. */
export type TurnedAway = current.RejectReason;

/** @deprecated Import it from `holdfast/replica`, where `turned-away` is `rejected`. */
export type NetworkEvent =
  | Exclude<current.NetworkEvent, { readonly kind: "rejected" | "forgotten" | "certificate" }>
  | { readonly kind: "turned-away"; readonly remote: string; readonly why: TurnedAway };

/** @deprecated Import it from `holdfast/replica`. */
export type NetworkReport = NetworkEvent & { readonly repeats: number };

/** @deprecated `open` makes the network. */
export interface TcpNetworkOptions extends Omit<tcp.TcpNetworkOptions, "report"> {
  /** Has no effect: the replica checks the cluster. */
  readonly clusterId?: number;
  readonly report?: (report: NetworkReport) => void;
}

/** @deprecated The network for `openReplica`. `open` makes its own. */
export function openTcpNetwork(options: TcpNetworkOptions): Promise<tcp.TcpNetwork> {
  const { clusterId: _, report, ...others } = options;
  return tcp.openTcpNetwork({ ...others, report: reportingTo(report) });
}

/** Passes on the kinds of reports that fc882c7 had, under their names of then. */
export function reportingTo(
  report: ((report: NetworkReport) => void) | undefined,
): (report: current.NetworkReport) => void {
  return (one) => {
    if (one.kind === "forgotten" || one.kind === "certificate") return;
    report?.(one.kind === "rejected" ? { ...one, kind: "turned-away" } : one);
  };
}
