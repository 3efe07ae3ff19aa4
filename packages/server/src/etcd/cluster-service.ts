/** Carries out etcd's requests about members, with etcd's errors. A member's ID is its number. */

import { settles } from "@holdfast/library";
import type { MemberChange, Membership, MembersReason } from "@holdfast/member";
import {
  addressOfUrl,
  CallError,
  type ListedMember,
  MembersError,
  NUMBER_LIMIT,
  type Roster,
} from "@holdfast/node";
import type { KvService } from "../service/kv-service.ts";
import { noLeader, RpcError, TIMED_OUT } from "../service/rpc-error.ts";
import type { EtcdMember, MembersReply } from "./cluster-messages.ts";

interface ClusterNode {
  readonly membership: Membership;
  readonly roster: Roster;
}

/** Throws once the call is over, or its caller has lost the permission. */
type Check = () => void;

/** A list waits this long for members that have just started to say their URLs. */
const PROFILES_MS = 250;
/** Other additions at the same time may take the number. */
const ADD_ATTEMPTS = 5;

const NOT_LEARNER = "can only promote a learner member";

const REFUSALS: { readonly [Reason in MembersReason]?: () => RpcError } = {
  "not-found": () => new RpcError("not-found", "etcdserver: member not found"),
  "id-in-use": () => refused("member ID already exist"),
  "address-in-use": () => refused("Peer URLs already exists"),
  "not-learner": () => refused(NOT_LEARNER),
  "not-caught-up": () => refused(`${NOT_LEARNER} which is in sync with leader`),
  "too-few-voters": () => refused("re-configuration failed due to not enough started members"),
  unreachable: () => new RpcError("unavailable", "etcdserver: unhealthy cluster"),
  "no-leader": noLeader,
};

export class ClusterService {
  readonly #service: KvService;
  readonly #membership: Membership;
  readonly #roster: Roster;
  readonly #scheme: string;

  constructor(service: KvService, { membership, roster }: ClusterNode, hasPeerTls: boolean) {
    this.#service = service;
    this.#membership = membership;
    this.#roster = roster;
    this.#scheme = hasPeerTls ? "https" : "http";
  }

  /** Makes this member's entry known. `name` is its number by default. */
  publish(name: string | undefined, clientUrls: readonly string[]): void {
    this.#roster.publish({
      name: name ?? String(this.#service.node.status().id),
      clientUrls: [...clientUrls],
    });
  }

  async list(isLinearizable: boolean): Promise<MembersReply> {
    if (isLinearizable) await this.#current();
    await settles(this.#service.clock, this.#roster.refresh(), { timeoutMs: PROFILES_MS });
    const reply = this.#reply();
    if (reply.members.length === 0) throw noLeader();
    return reply;
  }

  async add(
    peerUrls: readonly string[],
    isLearner: boolean,
    check: Check,
  ): Promise<MembersReply & { readonly member: EtcdMember }> {
    const address = addressOf(peerUrls, this.#scheme);
    for (let attempt = 1; ; attempt++) {
      const id = this.#freeNumber(await this.#current());
      try {
        await this.#membership.change({ do: "add", id, address, votes: !isLearner }, { check });
      } catch (error) {
        const isTaken = error instanceof MembersError && error.reason === "id-in-use";
        if (isTaken && attempt < ADD_ATTEMPTS) continue;
        throw etcdError(error);
      }
      const { header, members } = await this.#replyAfterChange();
      const member = { id, name: "", peerUrls: [this.#urlOf(address)], clientUrls: [], isLearner };
      return { header, member, members: [...members.filter((one) => one.id !== id), member] };
    }
  }

  async remove(id: number, check: Check): Promise<MembersReply> {
    await this.#change({ do: "remove", id }, check);
    // A member that has removed itself hears of nothing more.
    const isSelf = this.#service.node.status().id === id;
    const { header, members } = isSelf ? this.#reply() : await this.#replyAfterChange();
    return { header, members: members.filter((one) => one.id !== id) };
  }

  async update(id: number, peerUrls: readonly string[], check: Check): Promise<MembersReply> {
    await this.#change({ do: "update", id, address: addressOf(peerUrls, this.#scheme) }, check);
    return await this.#replyAfterChange();
  }

  async promote(id: number, check: Check): Promise<MembersReply> {
    await this.#change({ do: "promote", id }, check);
    return await this.#replyAfterChange();
  }

  async moveLeader(id: number, check: Check): Promise<Pick<MembersReply, "header">> {
    if (this.#service.node.status().role !== "leader") throw refused("not leader");
    const isVoter = this.#roster.list().some((one) => one.id === id && one.part === "voter");
    if (!isVoter) throw refused("bad leader transferee");
    await this.#membership.change({ do: "lead", id }, { check }).catch(reject);
    if (this.#leader !== id) throw new RpcError("unavailable", "etcdserver: leader changed");
    return { header: this.#service.headerAt(this.#service.store.local.revision) };
  }

  /** etcd has no state between member and removed, so a removal must be immediate. */
  async #change(change: MemberChange, check: Check): Promise<void> {
    await this.#current();
    await this.#membership.change(change, { check, isImmediate: true }).catch(reject);
  }

  get #leader(): number {
    return this.#service.node.status().leader;
  }

  /** The members with all changes that were complete before the call. */
  #current(): Promise<readonly ListedMember[]> {
    return this.#service.ask(() => this.#roster.list());
  }

  async #replyAfterChange(): Promise<MembersReply> {
    // The change is made, even if this member can't catch up with it now.
    await this.#current().catch(() => {});
    return this.#reply();
  }

  #reply(): MembersReply {
    const members = this.#roster.list().map(({ id, name, address, clientUrls, part }) => ({
      id,
      name,
      peerUrls: address === "" ? [] : [this.#urlOf(address)],
      clientUrls: clientUrls.map((url) => reachable(url, address)),
      isLearner: part === "learner",
    }));
    return { header: this.#service.headerAt(0), members };
  }

  /** Not that of a removed member while there are others: its process may still be running. */
  #freeNumber(members: readonly ListedMember[]): number {
    let number = this.#roster.highest + 1;
    if (number < NUMBER_LIMIT) return number;
    for (number = 1; members.some(({ id }) => id === number); ) number++;
    return number;
  }

  #urlOf(address: string): string {
    return `${this.#scheme}://${address}`;
  }
}

/** A member that listens on all interfaces is reached at the host that its peers use. */
function reachable(url: string, peerAddress: string): string {
  const host = peerAddress.replace(/:\d+$/, "");
  return host === "" ? url : url.replace(/(?<=\/\/)(0\.0\.0\.0|\[::\])(?=:)/, () => host);
}

/** A member has one address, so the first URL counts. */
function addressOf(peerUrls: readonly string[], scheme: string): string {
  const addresses = peerUrls.map(addressOfUrl);
  if (addresses[0] === undefined || addresses.includes(undefined)) {
    throw new RpcError("invalid-argument", "etcdserver: given member URLs are invalid");
  }
  if (peerUrls[0]?.trim().toLowerCase().startsWith(`${scheme}:`) === true) return addresses[0];
  throw new RpcError("invalid-argument", `the peer URLs of this cluster begin with ${scheme}://`);
}

function reject(error: unknown): never {
  throw etcdError(error);
}

function etcdError(cause: unknown): RpcError {
  if (cause instanceof CallError) {
    const message = `${TIMED_OUT.text}: ${cause.message}`;
    return new RpcError("deadline-exceeded", message, { cause, inGrpc: TIMED_OUT });
  }
  if (!(cause instanceof MembersError)) throw cause;
  return REFUSALS[cause.reason]?.() ?? refused(cause.message);
}

function refused(text: string): RpcError {
  return new RpcError("failed-precondition", `etcdserver: ${text}`);
}
