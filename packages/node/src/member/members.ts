/** The members of the cluster: who they are, and how they come and go. Works on every node. */

import { setTimeout as sleep } from "node:timers/promises";
import { inspect } from "node:util";
import type { OperatorRequest } from "@holdfast/cluster/internal";
import { type Members, NO_NODE, type NodeId } from "@holdfast/raft";
import { membersText, nextStep, receiversOf, withRequest } from "@holdfast/raft/internal";
import type { Replica } from "@holdfast/replica";
import { numberOf } from "@holdfast/replica/internal";
import { CallError, mayBeDone } from "../clients/client-call.ts";
import { isHidden } from "../network/address.ts";
import type { TcpNetwork } from "../network/network.ts";
import { checkNames, isNumber, NUMBER_RULE } from "../settings/node-options.ts";
import {
  checkCaughtUp,
  idIn,
  type MemberChange,
  type MemberInfo,
  MembersError,
  numbered,
  partOf,
  recordOf,
  requestOf,
} from "./member-changes.ts";

type MembersReplica = Pick<
  Replica<unknown>,
  "announcedBy" | "members" | "request" | "standing" | "status" | "termRuns"
>;

/** Time for a leader to be elected, and for an earlier change to complete. */
const WAIT_MS_MAX = 10_000;
const RETRY_MS = 50;
const UNCHANGED = "Nothing was changed: ";
const UNKNOWN = "The outcome is unknown: ";
const LOOK = "; holdfast member list shows whether the change was made";
const LEADER_GONE = "the leader has changed";
/** Above an election timeout, after which the leader gives up. */
const TAKE_OVER_MS_MAX = 4000;
/** Refusals that end by themselves. */
const PASSING = ["not-leader", "members-busy", "transferring"];

/**
 * Who belongs to the cluster, and how to change that. Changes reject with `MembersError`.
 *
 * @example
 * ```ts
 * await member.members.add(4, "db4.example:7101");
 * for (const { id, part, address } of member.members.list()) console.log(id, part, address);
 * ```
 */
export class ClusterMembers {
  /** @internal Set by `open`. */
  adoptFrom: ((source: NodeId, check?: () => void, file?: string) => Promise<void>) | undefined;
  readonly #replica: MembersReplica;
  readonly #network: Pick<TcpNetwork, "call">;
  #check: (() => void) | undefined;

  /** @internal */
  constructor(replica: MembersReplica, network: Pick<TcpNetwork, "call">) {
    this.#replica = replica;
    this.#network = network;
  }

  /** @internal For an operator: see `ClientHost.operate`. */
  checkedBy(check: (() => void) | undefined): ClusterMembers {
    const members = new ClusterMembers(this.#replica, this.#network);
    members.adoptFrom = this.adoptFrom;
    members.#check = check;
    return members;
  }

  /** The members as this node knows them. */
  list(): readonly MemberInfo[] {
    const { members } = this.#replica;
    const { leader } = this.#replica.status();
    const list = receiversOf(members).map((id) => ({
      id: numberOf(id),
      part: partOf(members, id),
      address: members.nodes.find((node) => node.id === id)?.address ?? "",
      isLeader: numberOf(id) === numberOf(leader),
    }));
    return list.sort((one, other) => one.id - other.id);
  }

  /**
   * Adds a node. Start it with this id and an empty directory, and with the address of a member in
   * its options. It votes once it has caught up; with `votes: false` only after `promote`.
   */
  async add(
    id: NodeId,
    address: string,
    options: { readonly votes?: boolean } = {},
  ): Promise<void> {
    checkNames("", options, { votes: true });
    await this.change({ do: "add", id, address, ...options });
  }

  /** Removes a node, which may be down. It stops taking part and can be shut down. */
  remove(id: NodeId): Promise<void> {
    return this.change({ do: "remove", id });
  }

  /** Gives a learner a vote. Refused unless it runs and has caught up. */
  promote(id: NodeId): Promise<void> {
    return this.change({ do: "promote", id });
  }

  /**
   * Records the address to which a node will move with its directory. At its next start, the
   * address in its options is recorded.
   */
  update(id: NodeId, address: string): Promise<void> {
    return this.change({ do: "update", id, address });
  }

  /**
   * Lets an empty directory take the place of this node at once, also at another address. Only for
   * a node that won't come back: its directory is refused from now on.
   */
  replace(id: NodeId, address?: string): Promise<void> {
    return this.change({ do: "replace", id, ...(address !== undefined && { address }) });
  }

  /**
   * Hands leadership over to this node, or to the one with the most complete log. Resolves when it
   * leads.
   */
  lead(id?: NodeId): Promise<void> {
    return this.change({ do: "lead", ...(id !== undefined && { id }) });
  }

  /**
   * Makes all members take the state of this one, and set theirs aside: for members that differ
   * while no majority agrees. Resolves when this member has it. Also rejects with `NotDone` or
   * `Unknown`; calling it again does no harm.
   *
   * With `file`, they take a state or a store that this member has set aside in its folder
   * `differing`. It lacks the commands that were applied since.
   */
  async adopt(id: NodeId, options: { readonly file?: string | undefined } = {}): Promise<void> {
    checkNames("", options, { file: true });
    const { file } = options;
    if (this.adoptFrom === undefined) {
      throw new MembersError("Only the members of an application compare and adopt states");
    }
    if (!isNumber(id)) throw new MembersError(`The id ${NUMBER_RULE}, got ${inspect(id)}`);
    if (file !== undefined && typeof file !== "string") {
      throw new MembersError(`The file must be a name or a path, got ${inspect(file)}`);
    }
    const source = idIn(this.#replica.members, id).to ?? id;
    if (file === undefined || source === this.#replica.status().id) {
      return await this.adoptFrom(source, this.#check, file);
    }
    this.#check?.();
    // A call of its own, as version 0.3 would ignore `file` and adopt the member's present state.
    await this.#network.call(this.#addressOf(source), { call: "adopt-file", id, file });
  }

  /** The configurations that a change would go through. Changes nothing. */
  plan(change: Exclude<MemberChange, { readonly do: "lead" }>): readonly string[] {
    const { members } = this.#replica;
    const steps: string[] = [];
    let next = withRequest(members, requestOf(members, change), members.version + 1);
    // Leadership moves whenever the leader would lose its vote.
    const wanted = next.goal.length > 0 ? next.goal : next.voters;
    for (;;) {
      steps.push(membersText(numbered(next)));
      const leader = next.voters.find((id) => wanted.includes(id)) ?? next.voters[0] ?? NO_NODE;
      const step = nextStep(next, leader, () => true);
      if (step?.kind !== "append") return steps;
      next = step.members;
    }
  }

  /**
   * Resolves when the change is recorded in the log, or another node leads. Rejects with
   * {@link MembersError} or `CallError`.
   */
  async change(change: MemberChange): Promise<void> {
    if (change.do !== "lead") return await this.#request(change);
    const leader = numberOf(this.#replica.status().leader);
    if (change.id === leader) return;
    await this.#request(change);
    await this.#takenOver(leader);
  }

  async #request(change: MemberChange): Promise<void> {
    const until = performance.now() + WAIT_MS_MAX;
    // An earlier attempt may still take effect, or be the reason why a later one is refused.
    let isOpen = false;
    try {
      for (;;) {
        // The attempt is made with the credentials that this member has now.
        this.#check?.();
        const failure = await this.#attempt(change);
        if (failure === undefined) return;
        isOpen ||= isInDoubt(failure);
        if (performance.now() >= until) throw failure;
        await sleep(RETRY_MS);
      }
    } catch (error) {
      throw isOpen || isInDoubt(error as Error) ? unknownOutcome(error as Error) : error;
    }
  }

  /** Resolves with the failure if it may pass. */
  async #attempt(change: MemberChange): Promise<Error | undefined> {
    const { role, leader } = this.#replica.status();
    const address = this.#addressOf(leader);
    if (role !== "leader" && address !== "") return await this.#changeAt(address, change);
    const why = role === "leader" ? await this.#changeHere(change) : "there is no leader";
    if (why === undefined) return undefined;
    return new MembersError((why === LEADER_GONE ? UNKNOWN : UNCHANGED) + why);
  }

  /** Resolves when this node knows the next leader, so that `list` is right afterwards. */
  async #takenOver(from: NodeId): Promise<void> {
    const until = performance.now() + TAKE_OVER_MS_MAX;
    for (;;) {
      const leader = numberOf(this.#replica.status().leader);
      if (leader !== NO_NODE && leader !== from) return;
      if (performance.now() >= until) {
        throw new MembersError(`Node ${from} still leads: no other took over in time`);
      }
      await sleep(RETRY_MS);
    }
  }

  /** Resolves with the failure if the leader has just gone, and another one will follow. */
  async #changeAt(leader: string, change: MemberChange): Promise<Error | undefined> {
    const { version } = this.#replica.members;
    try {
      await this.#network.call(leader, { call: "change-members", change });
      return undefined;
    } catch (error) {
      const code = error instanceof CallError ? error.code : undefined;
      // If the members have changed, the leader may have got the request.
      const isUnchanged = version === this.#replica.members.version;
      if (code === "NOT_REACHED" && isUnchanged) return error as CallError;
      throw code === "CALL_REFUSED" ? new MembersError((error as CallError).message) : error;
    }
  }

  /** Undefined if the change is committed; otherwise why it must wait. */
  async #changeHere(change: MemberChange): Promise<string | undefined> {
    const replica = this.#replica;
    const { members } = replica;
    const ifVersion = members.version;
    if (change.do === "add" && isLeaving(members, change.id)) {
      return `node ${change.id} is still being removed`;
    }
    const request =
      change.do === "lead"
        ? ({ kind: "transfer", ...idIn(members, change.id) } as const)
        : ({ kind: "change-members", ...requestOf(members, change), ifVersion } as const);
    if (change.do === "promote") {
      checkCaughtUp(members, change.id, replica.status(), replica.standing.electionTimeoutMs);
    }
    const obstacle = whyNotYet(members, change);
    if (obstacle !== undefined) return obstacle;
    const result = replica.request(request);
    if (!result.ok) {
      if (PASSING.includes(result.reason)) return result.detail;
      throw new MembersError(result.detail);
    }
    if (change.do === "lead") return undefined;
    while (replica.status().commit < result.last) {
      if (replica.status().role !== "leader") return LEADER_GONE;
      await sleep(RETRY_MS);
    }
    // Meanwhile the next leader may have committed another entry at this place.
    const { role, term } = replica.status();
    if (role === "leader" && term === result.term) return undefined;
    const run = replica.termRuns().findLast(({ first }) => first <= result.last);
    return run?.term === result.term ? undefined : LEADER_GONE;
  }

  #addressOf(leader: NodeId): string {
    const { nodes } = this.#replica.members;
    const recorded = nodes.find(({ id }) => numberOf(id) === numberOf(leader))?.address ?? "";
    // After `update`, the record has an address to which it has yet to move.
    return this.#replica.announcedBy(leader) || recorded;
  }
}

/** Answers the calls of operators and other nodes. */
export async function answerMembersCall(
  members: ClusterMembers,
  { call, change, id, file }: OperatorRequest,
): Promise<unknown> {
  if (call === "members") return members.list();
  if (call === "adopt") return await members.adopt(id as NodeId);
  if (call === "adopt-file") return await members.adopt(id as NodeId, { file: String(file) });
  if (call === "plan-members") return members.plan(change as never);
  if (call !== "change-members") throw new MembersError(`Unknown request: ${call}`);
  await members.change(change as MemberChange);
  return members.list();
}

function isLeaving(members: Members, id: NodeId): boolean {
  const known = recordOf(members, id);
  return known !== undefined && partOf(members, known.id) === "leaving";
}

/** After a start, the cluster may still have the address from before. */
function whyNotYet({ nodes }: Members, change: MemberChange): string | undefined {
  const hidden = change.do === "add" ? nodes.find(({ address }) => isHidden(address)) : undefined;
  if (hidden === undefined) return undefined;
  const at = `node ${numberOf(hidden.id)} at ${hidden.address}`;
  return `others can't reach ${at}: start it again with its real address in the list of members`;
}

/** The error of a change that may or may not be made. */
export function unknownOutcome(cause: Error): CallError {
  const reason = cause.message.replace(UNCHANGED, "").replace(UNKNOWN, "").replace(LOOK, "");
  return new CallError("NOT_REACHED", UNKNOWN + reason + LOOK, { cause });
}

/** Only the message of an error travels between nodes. */
function isInDoubt(error: Error): boolean {
  return mayBeDone(error) || error.message.startsWith(UNKNOWN);
}
