/**
 * The IP addresses that members call from (identity-16). A pod that restarts gets a new IP address,
 * while DNS caches keep the old one. Answers travel only on connections that the answering node
 * opens, so the pod would hear nothing until those caches expire. Instead, the network calls it
 * back where its own connections come from.
 *
 * Two members that have both moved can't call each other at all. They learn each other's IP address
 * from a third one, or else a rolling restart would soon leave no connected majority.
 *
 * IP addresses pass to other deployments, so none is used for long after its member was heard.
 */

import type { NodeId } from "@holdfast/raft";
import type { Clock, Network } from "../ports.ts";

/** How long a report by another member is used. Enough for an attempt by name to time out. */
const REPORT_MS = 5000;

export class Sightings {
  readonly #network: Pick<Network, "isHeard">;
  readonly #clock: Pick<Clock, "now">;
  /** The source of each member's last connection to this node. */
  readonly #sources = new Map<NodeId, string>();
  /** What other members have reported about those that this node doesn't hear. */
  readonly #reports = new Map<NodeId, { readonly ip: string; readonly until: number }>();

  constructor(network: Pick<Network, "isHeard">, clock: Pick<Clock, "now">) {
    this.#network = network;
    this.#clock = clock;
  }

  /** A member of this cluster was welcomed. `ip` is undefined if the network can't tell. */
  welcomed(id: NodeId, ip: string | undefined): void {
    this.#reports.delete(id);
    if (ip === undefined) this.#sources.delete(id);
    else this.#sources.set(id, ip);
  }

  /** Another member has said where the members that it hears call from. */
  reported(ips: ReadonlyMap<NodeId, string>): void {
    const until = this.#clock.now() + REPORT_MS;
    for (const [id, ip] of ips) if (!this.#isHeard(id)) this.#reports.set(id, { ip, until });
  }

  /** What to report to this member. Only what this node hears itself, so that reports expire. */
  reportFor(receiver: NodeId): ReadonlyMap<NodeId, string> {
    return new Map([...this.#sources].filter(([id]) => id !== receiver && this.#isHeard(id)));
  }

  /** See `Receiver.ipOf`. */
  ipOf(id: NodeId): string | undefined {
    if (this.#isHeard(id)) return this.#sources.get(id);
    const report = this.#reports.get(id);
    return report !== undefined && this.#clock.now() < report.until ? report.ip : undefined;
  }

  #isHeard(id: NodeId): boolean {
    return this.#network.isHeard?.(id) ?? false;
  }
}
