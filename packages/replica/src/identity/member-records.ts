/**
 * Keeps the configuration true while this node leads: another directory takes the place of a member
 * that is gone (identity-7), and members that have moved get their new address (identity-6).
 */

import {
  type Members,
  NO_NODE,
  type NodeId,
  type NodeRecord,
  type Raft,
  receiversOf,
  sometimes,
} from "@holdfast/raft";
import { joinedId } from "../basics/node-id.ts";
import type { Verdict } from "../basics/verdict.ts";
import type { Clock } from "../ports.ts";
import type { Core } from "../turn/core.ts";
import type { Contacts } from "./contacts.ts";
import type { Hello } from "./hello.ts";
import type { ProofRule } from "./proof-rule.ts";
import { isSameAddress } from "./same-address.ts";
import type { Withdrawals } from "./withdrawals.ts";

type RecordsCore = Pick<Core, "raft" | "now" | "step">;

/**
 * Whether the log or a voter says that this node isn't a member (members-9). It may have been
 * removed, or the entry that added it was never committed.
 */
export function isOutside({ log, config, removedAt }: Raft): boolean {
  return removedAt > log.membersIndex || !receiversOf(log.members).includes(config.id);
}

/**
 * Whether this node is outside and no leader brings it in. One that joins, or is added again, is
 * outside too until its log reaches that change, but it has an empty log or hears a leader. So does
 * one whose removal isn't committed yet.
 */
export function isRemoved(raft: Raft, clock: Pick<Clock, "now">): boolean {
  const { role, log, config } = raft;
  if (log.lastIndex === 0 || !isOutside(raft)) return false;
  if (role.kind !== "follower") return role.kind !== "leader";
  return role.leader === NO_NODE || clock.now() - role.heardAt > config.electionTimeoutMs;
}

/** Election timeouts for which a new leader must miss a member itself, whatever it knew before. */
const OWN_SILENCE_TIMEOUTS = 5;

export class MemberRecords {
  /** For how long a peer has been silent, also in earlier terms. A bare replica doesn't know. */
  silentMsOf: (id: NodeId) => number = () => 0;
  readonly #core: RecordsCore;
  readonly #contacts: Contacts;
  readonly #replaceAfterMs: number;
  readonly #withdrawals: Withdrawals;
  readonly #proofRule: ProofRule;
  /** The configuration whose addresses are right. */
  #checked: Members | undefined;
  /** Members whose announced address was recorded. If it differs now, an operator has said so. */
  readonly #recorded = new Set<NodeId>();
  /** The configuration that `#recorded` has last been compared with. */
  #noted: Members | undefined;
  /** Each refused request causes a call of `update`, so the next one must wait. */
  #retryAt = 0;

  constructor(
    core: RecordsCore,
    contacts: Contacts,
    replaceAfterMs: number,
    withdrawals: Withdrawals,
    proofRule: ProofRule,
  ) {
    this.#proofRule = proofRule;
    this.#withdrawals = withdrawals;
    this.#core = core;
    this.#replaceAfterMs = replaceAfterMs;
    this.#contacts = contacts;
  }

  /** Says what a node without a cluster must wait for. */
  judge({ from, name, storeId, address }: Hello): Verdict {
    this.#withdrawals.heard(joinedId(from, storeId));
    const namesakes = this.#core.raft.log.members.nodes.filter((node) => node.name === name);
    if (namesakes.some((node) => node.storeId === storeId)) return "founded";
    const member = namesakes.at(-1);
    if (member === undefined) return "unknown-name";
    if (member.storeId !== 0 && this.#proofRule.isClosed) return "unproven";
    if (!this.#isGone(member)) return "name-in-use";
    return this.#isAddressOf(member.id, address) ? "joining" : "other-address";
  }

  /**
   * This node has connected to the address of `member`, and `hello` came back from a node that
   * isn't a member, mostly because its directory is new.
   */
  found(member: NodeId, { from, name, storeId, address, founding }: Hello): void {
    const { role, log } = this.#core.raft;
    const { nodes, voters, learners, goal } = log.members;
    const record = nodes.find(({ id }) => id === member);
    if (role.kind !== "leader" || record?.name !== name || !this.#isGone(record)) return;
    const wanted = [...(goal.length === 0 ? voters : goal), ...learners];
    // While it is being replaced, its old id is still in the configuration.
    if (!wanted.includes(member)) return;
    const id = founding === undefined ? joinedId(from, storeId) : from;
    const isKnown = founding !== undefined || this.#isAddressOf(member, address);
    // It may be a node of another deployment that has inherited the IP address (identity-14). Where
    // an operator has made a place, the address may be spelled differently.
    if ((!isKnown && record.storeId !== 0) || this.#withdrawals.isPaused(id)) return;
    if (record.storeId !== 0 && !this.#proofRule.admits(name, id)) return;
    const isUsable = isKnown && address !== "" && !isShared({ ...record, address }, nodes);
    const next = { id, storeId, name, address: isUsable ? address : record.address };
    const others = nodes.filter((node) => node.id !== id);
    if (this.#request([...others, next], (one) => (one === member ? id : one))) {
      sometimes("identity: a new directory takes the place of a lost one");
    }
  }

  /** Called often. */
  update(): void {
    const { role, log, config } = this.#core.raft;
    const { members } = log;
    if (members !== this.#noted) this.#noteRecorded();
    if (role.kind !== "leader" || members === this.#checked) return;
    const now = this.#core.now();
    if (now < this.#retryAt) return;
    const announced = members.nodes.map((node) => {
      // The directory that was given up has said where it was, not where the next one will be.
      if (node.storeId === 0 || this.#recorded.has(node.id)) return node;
      const address = this.#contacts.announcedBy(node.id);
      return address === "" || address === node.address ? node : { ...node, address };
    });
    const nodes = withoutSharing(announced, members.nodes);
    const isRight = nodes.every((node, at) => node === members.nodes[at]);
    if (isRight || this.#request(nodes)) this.#checked = members;
    else this.#retryAt = now + config.heartbeatMs;
  }

  /** The node has started again, or its address has changed. */
  recheck(id: NodeId): void {
    this.#recorded.delete(id);
    this.#noted = undefined;
    this.#checked = undefined;
  }

  #noteRecorded(): void {
    const { log, commit, term } = this.#core.raft;
    // Another configuration may be old, or may still be replaced.
    if (log.membersIndex > commit || log.termAt(commit) !== term) return;
    this.#noted = log.members;
    for (const { id, address } of log.members.nodes) {
      if (address === this.#contacts.announcedBy(id)) this.#recorded.add(id);
    }
  }

  /** Whether a node that announces this address is where the member is expected. */
  #isAddressOf(member: NodeId, address: string): boolean {
    const addresses = this.#contacts.addressesOf(member);
    return address === "" || addresses.some((one) => isSameAddress(one, address));
  }

  /**
   * Only the leader hears all members. The others leave the decision to it. A node without a
   * directory was added, or given up, and has not come yet.
   */
  #isGone({ id: member, storeId }: NodeRecord): boolean {
    if (storeId === 0) return true;
    const { role, config } = this.#core.raft;
    if (member === config.id) return false;
    if (role.kind !== "leader") return true;
    const heardAt = role.peers.find(({ id }) => id === member)?.heardAt ?? Number.NEGATIVE_INFINITY;
    const inTermMs = this.#core.now() - heardAt;
    if (inTermMs > this.#replaceAfterMs) return true;
    const hasWaited = inTermMs > OWN_SILENCE_TIMEOUTS * config.electionTimeoutMs;
    return hasWaited && this.silentMsOf(member) > this.#replaceAfterMs;
  }

  /** Asks for the same members with other records, and with other ids where `idOf` says so. */
  #request(nodes: readonly NodeRecord[], idOf = (id: NodeId): NodeId => id): boolean {
    const { voters, learners, goal, version } = this.#core.raft.log.members;
    const wanted = goal.length === 0 ? voters : goal;
    return this.#core.step({
      kind: "change-members",
      voters: wanted.map(idOf),
      learners: learners.filter((id) => !wanted.includes(id)).map(idOf),
      nodes: nodes.toSorted((a, b) => a.id - b.id),
      ifVersion: version,
    }).ok;
  }
}

/**
 * Takes back each move to an address that another member has: that one may be down, and the move is
 * recorded once it has another address or is removed. Members can still swap their addresses.
 */
function withoutSharing(
  moved: readonly NodeRecord[],
  before: readonly NodeRecord[],
): readonly NodeRecord[] {
  const kept = moved.map((node, at) => (isShared(node, moved) ? (before[at] ?? node) : node));
  return kept.every((node, at) => node === moved[at]) ? moved : withoutSharing(kept, before);
}

/** A directory and the one that it replaces have the same name, and are one member. */
function isShared({ name, address }: NodeRecord, nodes: readonly NodeRecord[]): boolean {
  return nodes.some((other) => other.name !== name && isSameAddress(other.address, address));
}
