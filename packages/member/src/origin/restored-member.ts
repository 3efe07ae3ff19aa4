/** What a member of a restored cluster says about itself, and how it gives way to another. */

import { JoinedSignal, type OperatorRequest, settles } from "@holdfast/library";
import { NO_NODE } from "@holdfast/raft";
import type { Clock, Replica, RestoredNode } from "@holdfast/replica";
import { addressFlaw, isHidden } from "../basics/address.ts";
import type { LastWrite, Point } from "../consistency/last-write.ts";
import type { Survey } from "../survey/survey.ts";
import { type Defeat, errorOf, isDefeat, writeDefeat } from "./defeat.ts";
import { type Claim, hasWrites, winnerOver } from "./rival-rule.ts";

export interface MeetingHost {
  /** SHA-256 in hexadecimal digits. */
  readonly hash: (text: string) => string;
  readonly clock: Clock;
  /** Sends a request as it is. Credentials must not go to another cluster. */
  readonly call: (address: string, request: OperatorRequest) => Promise<unknown>;
  /** Undefined with a list of members. */
  readonly survey?: Pick<Survey, "addresses"> | undefined;
  /** Undefined on a bare node, which may have writes as soon as it has led. */
  readonly lastWrite?: LastWrite;
}

/** A silent address delays a start by this long. */
export const REPLY_MS = 2000;
/** The limit for a read, and for the calls that delay the report of a stop. */
const BRIEF_MS = 1000;

export class RestoredMember {
  readonly host: MeetingHost;
  readonly replica: Replica<unknown>;
  readonly node: RestoredNode;

  constructor(host: MeetingHost, replica: Replica<unknown>, node: RestoredNode) {
    this.host = host;
    this.replica = replica;
    this.node = node;
  }

  get isRunning(): boolean {
    return this.replica.coreStatus().state === "running";
  }

  get address(): string {
    return this.replica.announcedBy(this.node.identity.nodeId);
  }

  /** The last entry that was taken from the origin. If that is unknown, no write is before it. */
  get fork(): Point {
    const term = this.host.lastWrite?.originTerm ?? Number.MAX_SAFE_INTEGER;
    return { index: this.replica.origin?.index ?? 0, term };
  }

  /** As far as this member has applied the log. Undefined if it can't tell. */
  get hasWrites(): boolean | undefined {
    if (this.node.isUnused) return false;
    return this.replica.origin && this.host.lastWrite?.isAfter(this.fork);
  }

  get claim(): Claim | undefined {
    const { origin, members } = this.replica;
    if (origin === undefined) return undefined;
    const { number, clusterId } = this.node.identity;
    const serving = this.node.entrance.isLoneFounder ? "alone" : "grown";
    return {
      from: origin.clusterId,
      index: origin.index,
      stage: this.node.entrance.is("held") ? "held" : serving,
      hasWrites: this.hasWrites !== false,
      size: members.nodes.filter(({ storeId }) => storeId !== 0).length,
      isLeader: this.replica.coreStatus().role === "leader",
      clusterId,
      number,
    };
  }

  /**
   * Whether one of these claims is better. Then the member stops, once it is sure of its own claim.
   * A member that has never led stops within the call.
   */
  async yieldsTo(others: readonly Claim[], hosts: number): Promise<boolean> {
    const defeat = (): Defeat | undefined => {
      const own = this.claim;
      const winner = own && winnerOver(own, others, hosts);
      if (own === undefined || winner === undefined) return undefined;
      // Once the cluster serves, another member may acknowledge a write before it hears of this.
      const ours = own.stage === "held" ? false : hasWrites(own) || undefined;
      const lead = own.index - winner.index;
      return { to: "rival", number: winner.number, lead, ours, theirs: hasWrites(winner) };
    };
    const found = defeat();
    if (found === undefined) return false;
    // Another member or an earlier process may have acknowledged more than this one has applied.
    if (this.node.isUnused || (found.ours && this.node.entrance.isLoneFounder)) this.giveWay(found);
    else if (await catchesUp(this.replica)) this.giveWay(defeat());
    return true;
  }

  /** Stops at once, so that no write is acknowledged after the decision. */
  giveWay(defeat: Defeat | undefined): void {
    if (defeat === undefined || !this.isRunning) return;
    const { replica, node, host } = this;
    const signal = new JoinedSignal();
    const request = { call: "give-way", defeat, proof: this.#proof, signal };
    const told = settles(host.clock, this.#sendToPeers(request), { timeoutMs: BRIEF_MS });
    const saved = writeDefeat(replica.disk, { ...defeat, ownAddress: this.address });
    // The program may exit when it gets the error, so the report waits for this promise.
    node.identity.leaving = Promise.allSettled([told, saved]).then(() => signal.fire());
    node.fail(errorOf(defeat));
  }

  /** Another member has given way. This one may be unable to reach the cluster that it has met. */
  follow({ defeat, proof }: OperatorRequest): void {
    if (proof !== this.#proof || !isDefeat(defeat)) return;
    this.giveWay({ ...defeat, ours: this.hasWrites || defeat.ours });
  }

  /** Resolves with undefined if the question fails or takes too long, or if the replica stops. */
  async inTime<T>(ask: (signal: JoinedSignal) => Promise<T>): Promise<T | undefined> {
    const signal = new JoinedSignal();
    const late = this.replica.pause(REPLY_MS, signal).then(() => undefined);
    const answer = await Promise.race([ask(signal).catch(() => undefined), late]);
    signal.fire();
    return answer;
  }

  /** A member that was away may have returned at an address that only DNS or the list has. */
  async #sendToPeers(request: OperatorRequest): Promise<void> {
    const { replica, node, host } = this;
    const called = new Set([this.address]);
    const send = async (address: string): Promise<void> => {
      if (called.has(address) || addressFlaw(address) || isHidden(address)) return;
      called.add(address);
      await host.call(address, request);
    };
    const sendAll = (addresses: readonly string[]) => Promise.allSettled(addresses.map(send));
    if (node.entrance.isLoneFounder) return;
    const known = replica.members.nodes.map(
      ({ id, address }) => replica.announcedBy(id) || address,
    );
    await Promise.allSettled([
      sendAll([...known, ...node.listed]),
      host.survey?.addresses().then(sendAll),
    ]);
  }

  /** Only members can compute this proof. Unlike their credentials, it allows no other call. */
  get #proof(): string {
    return this.host.hash(`give-way ${this.replica.secret}`);
  }
}

/** Whether the member has soon applied all that its cluster had acknowledged. */
export async function catchesUp(replica: Replica<unknown>): Promise<boolean> {
  if (replica.coreStatus().leader === NO_NODE && replica.members.voters.length > 1) return false;
  return await replica.read(() => true, { timeoutMs: BRIEF_MS }).catch(() => false);
}
