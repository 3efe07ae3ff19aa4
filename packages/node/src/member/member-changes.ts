/** The changes of members that people ask for, and the configurations that they stand for. */

import { randomInt } from "node:crypto";
import type { Members, NodeId, NodeRecord } from "@holdfast/raft";
import { isVoter, type MembersRequest, receiversOf } from "@holdfast/raft/internal";
import type { ReplicaStatus } from "@holdfast/replica";
import { JOINED_ID_MIN, joinedId, nameOf } from "@holdfast/replica/internal";
import { addressFlaw } from "../network/address.ts";
import { bareAddress } from "../settings/addresses.ts";
import { isNumber, NUMBER_RULE } from "../settings/node-options.ts";
import { numbersOf } from "./numbers.ts";

/**
 * - `voter`: votes on leaders and commands.
 * - `learner`: receives the log without voting.
 * - `joining`: will vote once it has started and caught up.
 * - `leaving`: still votes, until the change is complete.
 */
export type MemberPart = "voter" | "learner" | "joining" | "leaving";

/** A member, as in `members.list()`. */
export interface MemberInfo {
  readonly id: NodeId;
  readonly part: MemberPart;
  /** `host:port`; empty if it isn't known yet. */
  readonly address: string;
  readonly isLeader: boolean;
}

/** A change of the members that was requested. */
export type MemberChange =
  | { readonly do: "add"; readonly id: NodeId; readonly address: string; readonly votes?: boolean }
  | { readonly do: "remove"; readonly id: NodeId }
  | { readonly do: "replace"; readonly id: NodeId; readonly address?: string }
  | { readonly do: "promote"; readonly id: NodeId }
  | { readonly do: "update"; readonly id: NodeId; readonly address: string }
  | { readonly do: "lead"; readonly id?: NodeId };

/**
 * The members can't be changed like this. The message gives the reason, and nothing was changed.
 * Correct the request, or try again when the reason is gone.
 *
 * @example
 * ```ts
 * if (error instanceof MembersError) console.error(`Nothing was changed: ${error.message}`);
 * ```
 */
export class MembersError extends Error {
  readonly code = "MEMBERS_REFUSED";

  constructor(message: string) {
    super(message);
    this.name = "MembersError";
  }
}

/** The share of the committed log that a learner needs for a vote. As in etcd. */
const READY_SHARE = 0.9;

export function partOf(members: Members, id: NodeId): MemberPart {
  const { voters, outgoing, goal } = members;
  const wanted = outgoing.length === 0 && goal.length > 0 ? goal : voters;
  if (wanted.includes(id)) return isVoter(members, id) ? "voter" : "joining";
  return isVoter(members, id) ? "leaving" : "learner";
}

/** Until a change is complete, `nodes` also has the learners that were removed or replaced. */
export function recordsOf(members: Members): readonly NodeRecord[] {
  const receivers = receiversOf(members);
  return members.nodes.filter(({ id }) => receivers.includes(id));
}

/** While a directory replaces another, both have the same number. The new one counts. */
export function recordOf(members: Members, number: NodeId): NodeRecord | undefined {
  const namesakes = recordsOf(members).filter(({ name }) => name === nameOf(number));
  return namesakes.find(({ id }) => partOf(members, id) !== "leaving") ?? namesakes.at(-1);
}

export function requestOf(
  members: Members,
  change: Exclude<MemberChange, { readonly do: "lead" }>,
): MembersRequest {
  const { goal } = members;
  const nodes = recordsOf(members);
  const voters = goal.length > 0 ? goal : members.voters;
  const learners = members.learners.filter((id) => !voters.includes(id));
  const name = nameOf(change.id);
  const known = recordOf(members, change.id);
  if (!isNumber(change.id)) throw new MembersError(`The id ${NUMBER_RULE}, got ${change.id}`);
  const address = "address" in change ? checkedAddress(change.address) : (known?.address ?? "");
  if (change.do === "add") {
    if (known !== undefined) throw new MembersError(`Node ${change.id} is a member already`);
    return withAdded({ voters, learners, nodes }, { ...change, address });
  }
  if (known === undefined) throw new MembersError(`The cluster has no node ${change.id}`);
  const isOther = (id: NodeId): boolean => id !== known.id;
  const withRecord = (record: NodeRecord): MembersRequest => ({
    voters,
    learners,
    nodes: nodes.map((node) => (node === known ? record : node)),
  });
  switch (change.do) {
    case "remove":
      if (!voters.some(isOther)) throw new MembersError(`Node ${change.id} is the only voter`);
      return { voters: voters.filter(isOther), learners: learners.filter(isOther), nodes };
    case "promote":
      if (learners.every(isOther)) throw new MembersError(`Node ${change.id} is not a learner`);
      return { voters: [...voters, known.id], learners: learners.filter(isOther), nodes };
    case "update":
      if (nodes.some((node) => node.address === address && node.name !== name)) {
        throw new MembersError(`Another member has the address ${address}`);
      }
      return withRecord({ ...known, address });
    case "replace":
      return withRecord({ ...known, storeId: 0, address });
    default:
      // From another release.
      throw new MembersError(`Unknown change of the members: ${(change as MemberChange).do}`);
  }
}

export function idIn(members: Members, number: NodeId | undefined): { readonly to?: NodeId } {
  if (number === undefined) return {};
  const known = recordOf(members, number);
  if (known === undefined) throw new MembersError(`The cluster has no node ${number}`);
  return { to: known.id };
}

/** The same with the numbers that people know. */
export function numbered(members: Members): Members {
  const { voters, outgoing, learners, goal } = members;
  return {
    ...members,
    voters: numbersOf(voters),
    outgoing: numbersOf(outgoing),
    learners: numbersOf(learners),
    goal: numbersOf(goal),
  };
}

/** Throws `MembersError` unless the leader with this status finds the learner running and close. */
export function checkCaughtUp(
  members: Members,
  number: NodeId,
  { peers, commit }: ReplicaStatus,
  silenceMsMax: number,
): void {
  const { to } = idIn(members, number);
  const peer = peers.find(({ id }) => id === to);
  if (peer !== undefined && peer.match >= commit * READY_SHARE && peer.heardMsAgo < silenceMsMax) {
    return;
  }
  throw new MembersError(`Node ${number} has not caught up: start it, or try again later`);
}

function withAdded(
  { voters, learners, nodes }: MembersRequest,
  { id: number, address, votes }: Extract<MemberChange, { readonly do: "add" }>,
): MembersRequest {
  // Not the number: that is the id of a removed founder, whose directory may return (identity-9).
  const id = joinedId(number, randomInt(JOINED_ID_MIN, 2 ** 48));
  const node: NodeRecord = { id, storeId: 0, name: nameOf(number), address };
  const added = { voters, learners, nodes: [...nodes, node].sort((a, b) => a.id - b.id) };
  if (votes === false) return { ...added, learners: [...learners, id] };
  return { ...added, voters: [...voters, id] };
}

function checkedAddress(given: unknown): string {
  const address = bareAddress(`${given}`);
  const flaw = addressFlaw(address);
  if (flaw !== undefined) throw new MembersError(flaw);
  return address;
}
