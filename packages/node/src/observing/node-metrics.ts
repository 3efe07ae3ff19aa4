/**
 * What a node measures about itself, for `HoldfastNode.metrics` and for subscribers of
 * `node:diagnostics_channel`. Without subscribers, the channels cost nothing.
 */

import { channel } from "node:diagnostics_channel";
import { performance } from "node:perf_hooks";
import type { Entry, NodeId, RaftEvent, Write } from "@holdfast/raft";
import type { Probe } from "@holdfast/replica/internal";
import type { PeerStats } from "../network/peer.ts";
import { CommitStages, type Committed } from "./commit-stages.ts";
import { Histogram } from "./histogram.ts";
import { leaderIn } from "./leader-in-event.ts";
import type { Stall, StallKind } from "./stall-watch.ts";

const COMMITS = channel("holdfast:commit");
const ELECTIONS = channel("holdfast:election");
const SYNCS = channel("holdfast:sync");
const STALLS = channel("holdfast:stall");

export class NodeMetrics implements Pick<Probe, "writing" | "durable" | "applied"> {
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
    this.stages = new CommitStages(
      () => performance.now(),
      (committed) => {
        this.onCommitted(committed);
        if (COMMITS.hasSubscribers) COMMITS.publish({ node: id, ...committed });
      },
    );
  }

  observe(event: RaftEvent): void {
    this.stages.observe(event);
    // Each write causes these two, and they say nothing about leaders.
    if (event.kind === "appended" || event.kind === "committed") return;
    this.onEvent(event);
    const led = leaderIn(event, this.#id);
    if (event.kind === "became-candidate") this.elections++;
    else if (led !== undefined) this.leaders++;
    else if (event.kind !== "stepped-down") return;
    if (ELECTIONS.hasSubscribers) ELECTIONS.publish({ node: this.#id, ...event, ...led });
  }

  writing(write: Write): void {
    this.stages.writing(write);
  }

  durable(write: Write): void {
    this.stages.durable(write);
  }

  applied({ index }: Entry): void {
    this.stages.applied(index);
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
