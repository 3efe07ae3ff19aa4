/** Network events for operators: connections made, lost and rejected, and packets dropped. */

import type { NodeId } from "@holdfast/raft";
import type { Lane, Verdict } from "@holdfast/replica";
import type { HandshakeFault } from "./handshake.ts";

/** Why an incoming connection was closed during the handshake. */
export type RejectReason =
  | HandshakeFault
  | Exclude<Verdict, "welcome">
  | "old-release"
  | "too-slow"
  | "too-many"
  | "no-tls"
  | "other-secret"
  | "certificate";

export type NetworkEvent =
  /** This node has a connection to `peer` for `lane`. */
  | { readonly kind: "connected"; readonly peer: NodeId; readonly lane: Lane }
  /** The connection was lost. */
  | { readonly kind: "lost"; readonly peer: NodeId; readonly lane: Lane; readonly why: string }
  /** Connecting failed: the peer can't be reached, or one side refused the other. */
  | {
      readonly kind: "unconnected";
      readonly peer: NodeId;
      readonly lane: Lane;
      readonly why: string;
    }
  /** This node no longer connects to `peer`, which is not a member any more. */
  | { readonly kind: "forgotten"; readonly peer: NodeId }
  /** An incoming connection was rejected. `detail` explains a wrong secret or certificate. */
  | {
      readonly kind: "rejected";
      readonly remote: string;
      readonly why: RejectReason;
      readonly detail?: string;
    }
  /** A peer sent invalid data, so its connection was closed. */
  | { readonly kind: "bad-frame"; readonly peer: NodeId; readonly lane: Lane; readonly why: string }
  /** A packet was dropped: the queue is full, or the packet exceeds the frame size. */
  | {
      readonly kind: "dropped";
      readonly peer: NodeId;
      readonly lane: Lane;
      readonly why: "queue-full" | "too-large";
    }
  /**
   * The files of the option `tls` have changed, or the certificate will soon expire. `validTo` is
   * the end of the certificate in use, `problem` what an operator must fix.
   */
  | {
      readonly kind: "certificate";
      /** Whether the problem is that a certificate or revocation list ends soon, or has ended. */
      readonly isExpiring?: boolean;
      /** Set if it is the revocation list that has changed: the number of its entries. */
      readonly revokedCount?: number;
      readonly validTo: string;
      readonly problem: string | undefined;
    };

/** An event, and the number of similar events suppressed since the last report. */
export type NetworkReport = NetworkEvent & { readonly repeats: number };

/** What an event has for the node's log, besides the fields that programs may read. */
export interface InternalDetails {
  /** With `unconnected`: the peer's answer, if there was one. */
  readonly verdict?: Verdict;
}

const REPORT_INTERVAL_MS = 1000;

/**
 * Limits most kinds of events to one per second, so that a persistent stranger can't fill the log.
 * Connections made and lost are always reported, so that the last report is true. Back-off keeps
 * them rare. So are changes of the certificate.
 */
export class Reporter {
  private readonly onReport: (report: NetworkReport) => void;
  private readonly now: () => number;
  private readonly last = new Map<string, { at: number; suppressed: number }>();

  constructor(onReport: (report: NetworkReport) => void, now: () => number) {
    this.onReport = onReport;
    this.now = now;
  }

  report(event: NetworkEvent & InternalDetails): void {
    const key = limitKey(event);
    if (key === undefined) {
      this.onReport({ ...event, repeats: 0 });
      return;
    }
    const at = this.now();
    const last = this.last.get(key);
    if (last !== undefined && at - last.at < REPORT_INTERVAL_MS) {
      last.suppressed++;
      return;
    }
    this.last.set(key, { at, suppressed: 0 });
    this.onReport({ ...event, repeats: last?.suppressed ?? 0 });
  }
}

/**
 * Key for rate limiting, undefined for events that are always reported. It has nothing that a
 * stranger can choose, so the map stays small.
 */
function limitKey(event: NetworkEvent): string | undefined {
  switch (event.kind) {
    case "connected":
    case "lost":
    case "forgotten":
    case "certificate":
      return undefined;
    case "rejected":
      return `${event.kind} ${event.why}`;
    case "dropped":
      return `${event.kind} ${event.peer} ${event.lane} ${event.why}`;
    default:
      return `${event.kind} ${event.peer} ${event.lane}`;
  }
}
