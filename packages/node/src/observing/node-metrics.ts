/**
 * What a node measures about itself, for `HoldfastNode.metrics` and for subscribers of
 * `node:diagnostics_channel`. Without subscribers, the channels cost nothing.
 */

import { channel } from "node:diagnostics_channel";
import type { NodeId, RaftEvent } from "@holdfast/raft";
import type { PeerStats } from "../network/peer.ts";
import { systemClock } from "../system/clock.ts";
import { CommitStages, type Committed } from "./commit-stages.ts";
import { Histogram } from "./histogram.ts";
import { leaderIn } from "./leader-in-event.ts";
import type { Stall, StallKind } from "./stall-watch.ts";

const COMMITS = channel("holdfast:commit");
const ELECTIONS = channel("holdfast:election");
const SYNCS = channel("holdfast:sync");
const STALLS = channel("holdfast:stall");

export class NodeMetrics {
  readonly syncTimes: Histogram = new Histogram();
  readonly loopDelays: Histogram = new Histogram();
  readonly stages: CommitStages;
  /** Round trips by peer. */
  pings: ReadonlyMap<NodeId, Histogram> = new Map();
  onCommitted: (committed: Committed) => void = () => {};
  /** Gets all events except `appended` and `committed`. */
  onEvent: (event: RaftEvent) => void = () => {};
  /** Elections that this node has started. */
  elections = 0;
  /** Leaders that it has seen, including itself. */
  leaders = 0;
  readonly stalls: Record<StallKind, number> = { blocked: 0, paused: 0, clock: 0 };
  readonly #id: NodeId;

  constructor(id: NodeId) {
    this.#id = id;
    this.stages = new CommitStages(systemClock().now, (committed) => {
      this.onCommitted(committed);
      if (COMMITS.hasSubscribers) COMMITS.publish({ node: id, ...committed });
    });
  }

  /** Takes all events except `appended` and `committed`. */
  observe(event: RaftEvent): void {
    this.onEvent(event);
    const led = leaderIn(event, this.#id);
    if (event.kind === "became-candidate") this.elections++;
    else if (led !== undefined) this.leaders++;
    else if (event.kind !== "stepped-down") return;
    if (ELECTIONS.hasSubscribers) ELECTIONS.publish({ node: this.#id, ...event, ...led });
  }

  synced(ms: number): void {
    this.syncTimes.record(ms);
    if (SYNCS.hasSubscribers) SYNCS.publish({ node: this.#id, ms });
  }

  /** Records the latest round trip to each of these peers, and forgets all others. */
  samplePings(peers: readonly PeerStats[]): void {
    const pings = new Map<NodeId, Histogram>();
    for (const { peer, roundTripMs } of peers) {
      const times = this.pings.get(peer) ?? new Histogram();
      if (roundTripMs !== null) times.record(roundTripMs);
      pings.set(peer, times);
    }
    this.pings = pings;
  }

  stalled({ kind, forMs }: Stall): void {
    this.stalls[kind]++;
    if (STALLS.hasSubscribers) STALLS.publish({ node: this.#id, kind, ms: forMs });
  }
}
