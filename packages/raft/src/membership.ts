/** Configurations of the cluster (paper §6, thesis §4). */

import {
  type Index,
  isCount,
  isNodeId,
  type Members,
  type NodeId,
  type NodeRecord,
} from "./entry.ts";

/** A configuration with these voters and nothing else. */
export function membersOf(voters: readonly NodeId[]): Members {
  const ids = sortedIds(voters);
  return { voters: ids, outgoing: [], learners: [], goal: [], version: 0, nodes: [] };
}

/** Everybody with a vote, in either half of a joint configuration. */
export function votersOf({ voters, outgoing }: Members): readonly NodeId[] {
  return outgoing.length === 0 ? voters : sortedIds([...voters, ...outgoing]);
}

/** A configuration never changes, and its receivers are asked for in nearly every turn. */
const RECEIVERS = new WeakMap<Members, readonly NodeId[]>();

/** Everybody who receives the log. */
export function receiversOf(members: Members): readonly NodeId[] {
  const { learners } = members;
  if (learners.length === 0) return votersOf(members);
  const known = RECEIVERS.get(members);
  if (known !== undefined) return known;
  const all = sortedIds([...votersOf(members), ...learners]);
  RECEIVERS.set(members, all);
  return all;
}

/** In ascending order, without duplicates. */
export function sortedIds(ids: readonly NodeId[]): readonly NodeId[] {
  return [...new Set(ids)].sort((a, b) => a - b);
}

/** Why no cluster can have this configuration, as constant text; "" if it is fine. */
export function flawOf({ voters, outgoing, learners, goal, version, nodes }: Members): string {
  if (voters.length === 0) return "no voters";
  const lists = [voters, outgoing, learners, goal, nodes.map(({ id }) => id)];
  for (const ids of lists) if (!isSorted(ids)) return "ids must be sorted and different";
  if (!nodes.every(({ name, address }) => isNodeText(name) && isNodeText(address))) {
    return "names and addresses must be up to 255 characters of ASCII";
  }
  return isCount(version) ? "" : "invalid version";
}

/** Maximum length of the name or the address of a node. */
export const NODE_TEXT_MAX = 255;

/** Whether a configuration can contain this name or address. */
export function isNodeText(text: string): boolean {
  return text.length <= NODE_TEXT_MAX && /^[\x20-\x7e]*$/.test(text);
}

function isSorted(ids: readonly NodeId[]): boolean {
  let before = 0;
  for (const id of ids) {
    if (!isNodeId(id) || id <= before) return false;
    before = id;
  }
  return true;
}

/** What a leader does next to reach the configuration that was requested. */
export type NextStep =
  /** Append this configuration. */
  | { readonly kind: "append"; readonly members: Members }
  /** Transfer leadership to a voter that stays, because this node loses its vote. */
  | { readonly kind: "hand-over" }
  /** Wait until these nodes have caught up. */
  | { readonly kind: "wait"; readonly late: readonly NodeId[] };

/**
 * The next step from a committed configuration towards its goal; undefined if it is reached. Any
 * leader takes it, so a change survives the leader that began it (members-5). One voter more or
 * less is a single step, because all majorities of the two configurations overlap. Everything else
 * goes through a joint configuration (thesis §4.1, §4.3, members-4).
 */
export function nextStep(
  members: Members,
  leader: NodeId,
  isCaughtUp: (learner: NodeId) => boolean,
): NextStep | undefined {
  const { voters, outgoing, goal } = members;
  if (outgoing.length > 0) {
    return voters.includes(leader) ? append(settled(members, voters)) : HAND_OVER;
  }
  if (goal.length === 0) return undefined;
  const added = without(goal, voters);
  const late = added.filter((id) => !isCaughtUp(id));
  if (late.length > 0) return { kind: "wait", late };
  if (added.length + without(voters, goal).length > 1) {
    return append({ ...members, voters: goal, outgoing: voters });
  }
  return goal.includes(leader) ? append(settled(members, goal)) : HAND_OVER;
}

const HAND_OVER: NextStep = { kind: "hand-over" };

function append(members: Members): NextStep {
  return { kind: "append", members };
}

/** The configuration with nothing left to do. It forgets the nodes that are no members. */
function settled({ learners, version, nodes }: Members, voters: readonly NodeId[]): Members {
  const others = without(learners, voters);
  return {
    voters,
    outgoing: [],
    learners: others,
    goal: [],
    version,
    nodes: nodes.filter(({ id }) => voters.includes(id) || others.includes(id)),
  };
}

/** A requested configuration. */
export interface MembersRequest {
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
  readonly nodes: readonly NodeRecord[];
}

/**
 * The configuration that records a request as `version`: the current voters, with the new ones as
 * learners. A voter that becomes a learner is in both lists until it has lost its vote.
 */
export function withRequest(members: Members, request: MembersRequest, version: Index): Members {
  const { voters } = members;
  const goal = sortedIds(request.voters);
  const learners = sortedIds([...request.learners, ...without(goal, voters)]);
  const next = { ...members, learners, goal, version, nodes: request.nodes };
  return isSameIds(goal, voters) ? settled(next, voters) : next;
}

function isSameIds(a: readonly NodeId[], b: readonly NodeId[]): boolean {
  return a.length === b.length && a.every((id, at) => id === b[at]);
}

function without(ids: readonly NodeId[], others: readonly NodeId[]): readonly NodeId[] {
  return ids.filter((id) => !others.includes(id));
}
