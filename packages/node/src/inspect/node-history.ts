/** What a member remembers about itself for the live page. Nothing of it is saved. */

import { NO_NODE, type NodeId, type RaftEvent, type Term } from "@holdfast/raft";
import type { Committed } from "../observing/commit-stages.ts";
import { leaderIn } from "../observing/leader-in-event.ts";
import type { NodeStatus } from "../observing/node-status.ts";
import { CommitTimes } from "./commit-times.ts";

interface ObservedNode {
  status(): NodeStatus;
  onEvent(listener: (event: RaftEvent) => void): void;
  onCommitted(listener: (committed: Committed) => void): void;
}

/** Terms whose leader is remembered. */
const LEADERS_MAX = 1000;

export class NodeHistory {
  readonly commits: CommitTimes = new CommitTimes();
  readonly #id: NodeId;
  readonly #leaders = new Map<Term, NodeId>();

  constructor(id: NodeId) {
    this.#id = id;
  }

  /** The history of a running node, from now on. A node can have only one. */
  static of(node: ObservedNode): NodeHistory {
    const { id, term, leader, lastIndex } = node.status();
    const history = new NodeHistory(id);
    if (leader === id) history.observe({ kind: "became-leader", term, lastIndex });
    else history.#noteLeader(term, leader);
    node.onEvent((event) => history.observe(event));
    node.onCommitted((committed) => history.commits.add(committed));
    return history;
  }

  /** Called with each event of the node. */
  observe(event: RaftEvent): void {
    this.commits.observe(event);
    const led = leaderIn(event, this.#id);
    if (led !== undefined) this.#noteLeader(led.term, led.leader);
  }

  /** The node that led this term, or 0 if this node hasn't seen it since its start. */
  leaderOf(term: Term): NodeId {
    return this.#leaders.get(term) ?? NO_NODE;
  }

  #noteLeader(term: Term, leader: NodeId): void {
    if (leader === NO_NODE) return;
    this.#leaders.set(term, leader);
    const [oldest] = this.#leaders.keys();
    if (this.#leaders.size > LEADERS_MAX && oldest !== undefined) this.#leaders.delete(oldest);
  }
}
