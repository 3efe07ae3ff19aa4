/**
 * What happens to a node, in words for people. Each text is the predicate of a sentence about the
 * node: the log puts `node 1:` before it, the live page `Node 1`.
 */

import {
  type MemberLists,
  membersText,
  NO_NODE,
  type NodeId,
  type RaftEvent,
  type StepDownReason,
} from "@holdfast/raft";
import { listed } from "@holdfast/replica";
import { oneLine } from "../basics/plain-text.ts";
import { isWaitingForPool } from "../system/thread-pool.ts";

const STEP_DOWN_REASONS: Record<StepDownReason, string> = {
  "higher-term": "a newer term has begun",
  "lost-quorum": "it no longer reaches a majority",
  "other-leader": "another member leads",
  "slow-disk": "its disk doesn't respond",
  "handed-over": "another member took over as planned",
  removed: "it is no longer a member",
};

/**
 * Describes elections, snapshots and dropped entries. Returns undefined for all other events, which
 * happen too often. `leaderlessMs` is how long the cluster was without a leader before this event,
 * if known.
 */
export function describe(event: RaftEvent, leaderlessMs: number | undefined): string | undefined {
  switch (event.kind) {
    case "became-candidate":
      return `asks for votes to lead term ${event.term}`;
    case "became-leader":
      return leaderlessMs === undefined
        ? `leads term ${event.term}`
        : `took over in ${seconds(leaderlessMs)} and leads term ${event.term}`;
    case "members-changed":
      return describeMembers(event);
    case "became-follower":
    case "leader-known":
      return event.leader === NO_NODE
        ? undefined
        : `follows member ${event.leader} in term ${event.term}`;
    case "stepped-down":
      return `stepped down as leader of term ${event.term}: ${reasonToStepDown(event.why)}`;
    case "transfer-began":
      return `hands over to member ${event.to}`;
    case "transfer-failed":
      return `leads on, as member ${event.to} didn't take over`;
    case "truncated":
      return `dropped its entries from ${count(event.from)} on, which were never committed`;
    case "snapshot-installed":
      return `got a snapshot up to entry ${count(event.index)} from the leader`;
    default:
      return undefined;
  }
}

function reasonToStepDown(why: StepDownReason): string {
  const isPool = why === "slow-disk" && isWaitingForPool();
  return isPool ? "libuv's thread pool is full" : STEP_DOWN_REASONS[why];
}

/** Ids are numbers, so a node and its replacement have the same one. */
function describeMembers(members: MemberLists): string | undefined {
  const { voters, outgoing, learners, goal } = members;
  const replaced = goal.filter((id) => voters.includes(id) && learners.includes(id));
  // In a joint configuration, the learners that get a vote are in all three lists too.
  if (replaced.length > 0 && outgoing.length === 0) {
    return `replaces ${listed(replaced)}, whose directory was lost`;
  }
  return voters.join() === outgoing.join()
    ? undefined
    : `changes the members to ${membersText(members)}`;
}

/** Makes a sentence of such a text. */
export function sentence(node: NodeId, predicate: string): string {
  return oneLine(`Member ${node} ${predicate.replace(/\.$/, "")}.`);
}

/** With one decimal below 10 s. */
export function seconds(ms: number): string {
  return `${ms < 9950 ? (ms / 1000).toFixed(1) : Math.round(ms / 1000)} s`;
}

/** Formats an integer like 12,345. `toLocaleString` blocks for 50 ms at its first call. */
export function count(value: number): string {
  return String(value).replace(/\B(?=(\d{3})+$)/g, ",");
}

/** In the largest unit of which it has at least two. */
export function duration(ms: number, round: (value: number) => number = Math.round): string {
  const s = Math.max(0, ms) / 1000;
  if (s < 120) return `${round(s)} s`;
  if (s < 7200) return `${round(s / 60)} min`;
  return s < 172_800 ? `${round(s / 3600)} h` : `${round(s / 86_400)} days`;
}
