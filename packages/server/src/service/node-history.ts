/** What a server remembers about its node for the live page. Nothing of it is saved. */

import { NO_NODE, type NodeId, type RaftEvent, type Term } from "@holdfast/raft";
import { leaderIn } from "holdfast/internal";
import type { HoldfastNode } from "holdfast/replica";
import { CommitTimes } from "./commit-times.ts";

/** Terms whose leader is remembered. */
const LEADERS_MAX = 1000;

/** A node has one listener, and may have several servers. */
const HISTORIES = new WeakMap<object, NodeHistory>();

export class NodeHistory {
  readonly commits: CommitTimes = new CommitTimes();
  readonly #id: NodeId;
  readonly #leaders = new Map<Term, NodeId>();

  constructor(id: NodeId) {
    this.#id = id;
  }

  /** The history of a running node, from now on. */
  static of(node: HoldfastNode<unknown>): NodeHistory {
    const known = HISTORIES.get(node);
    if (known !== undefined) return known;
    const { id, term, leader, lastIndex } = node.status();
    const history = new NodeHistory(id);
    if (leader === id) history.observe({ kind: "became-leader", term, lastIndex });
    else history.#noteLeader(term, leader);
    node.onEvent((event) => history.observe(event));
    node.onCommitted((committed) => history.commits.add(committed));
    HISTORIES.set(node, history);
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
