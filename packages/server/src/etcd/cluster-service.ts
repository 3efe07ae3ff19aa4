/** Carries out etcd's requests about members, with etcd's errors. A member's ID is its number. */

import { setTimeout as sleep } from "node:timers/promises";
import { CallError, type ClusterMembers, MembersError } from "holdfast";
import { addressOfUrl, type ListedMember, NUMBER_LIMIT, type Roster } from "holdfast/internal";
import type { KvService } from "../service/kv-service.ts";
import { noLeader, RpcError, TIMED_OUT } from "../service/rpc-error.ts";
import type { EtcdMember, MembersReply } from "./cluster-messages.ts";

interface ClusterNode {
  readonly members: ClusterMembers;
  readonly roster: Roster;
}

/** A list waits this long for members that have just started to say their URLs. */
const PROFILES_MS = 250;
/** Other additions at the same time may take the number. */
const ADD_ATTEMPTS = 5;

const URL_EXISTS = "Peer URLs already exists";
const ID_EXISTS = "member ID already exist";
const NOT_LEARNER = "can only promote a learner member";
const TOO_FEW = "re-configuration failed due to not enough started members";

/** Only the message of a refusal travels from the leader. */
const REFUSALS: readonly (readonly [RegExp, () => RpcError])[] = [
  [/has no node/, notFound],
  [/is a member already/, () => refused(ID_EXISTS)],
  [/has the address/, () => refused(URL_EXISTS)],
  [/is not a learner/, () => refused(NOT_LEARNER)],
  [/has not caught up/, () => refused(`${NOT_LEARNER} which is in sync with leader`)],
  [/is the only voter/, () => refused(TOO_FEW)],
  [
    /can't be reached|No such voter/,
    () => new RpcError("unavailable", "etcdserver: unhealthy cluster"),
  ],
  [/changed: there is no leader/, noLeader],
];

export class ClusterService {
  readonly #service: KvService;
  readonly #members: ClusterMembers;
  readonly #roster: Roster;
  readonly #scheme: string;

  constructor(service: KvService, { members, roster }: ClusterNode, hasPeerTls: boolean) {
    this.#service = service;
    this.#members = members;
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
    await Promise.race([this.#roster.refresh(), sleep(PROFILES_MS, undefined, { ref: false })]);
    const reply = this.#reply();
    if (reply.members.length === 0) throw noLeader();
    return reply;
  }

  async add(
    peerUrls: readonly string[],
    isLearner: boolean,
  ): Promise<MembersReply & { readonly member: EtcdMember }> {
    const address = addressOf(peerUrls, this.#scheme);
    for (let attempt = 1; ; attempt++) {
      const before = await this.#current();
      if (before.some((one) => one.address === address)) throw refused(URL_EXISTS);
      const id = this.#freeNumber(before);
      try {
        await this.#members.add(id, address, { votes: !isLearner });
      } catch (error) {
        const failure = etcdError(error);
        if (failure.message.endsWith(ID_EXISTS) && attempt < ADD_ATTEMPTS) continue;
        throw failure;
      }
      const { header, members } = await this.#replyAfterChange();
      const member = { id, name: "", peerUrls: [this.#urlOf(address)], clientUrls: [], isLearner };
      return { header, member, members: [...members.filter((one) => one.id !== id), member] };
    }
  }

  /** The caller may stop the member at once, so the change must be complete, not only recorded. */
  async remove(id: number): Promise<MembersReply> {
    const before = await this.#current();
    const { part } = memberOf(before, id);
    const parts = before.filter((one) => one.id !== id).map((one) => one.part);
    // A voter would leave only once the one that joins has caught up.
    if (part === "voter" && (parts.includes("joining") || !parts.includes("voter"))) {
      throw refused(TOO_FEW);
    }
    if (this.#leader === id) await this.#members.lead().catch(reject);
    await this.#members.remove(id).catch(reject);
    // A member that has removed itself hears of nothing more.
    const isSelf = this.#service.node.status().id === id;
    const { header, members } = isSelf ? this.#reply() : await this.#replyAfterChange();
    return { header, members: members.filter((one) => one.id !== id) };
  }

  async update(id: number, peerUrls: readonly string[]): Promise<MembersReply> {
    const address = addressOf(peerUrls, this.#scheme);
    memberOf(await this.#current(), id);
    await this.#members.update(id, address).catch(reject);
    return await this.#replyAfterChange();
  }

  async promote(id: number): Promise<MembersReply> {
    memberOf(await this.#current(), id);
    await this.#members.promote(id).catch(reject);
    return await this.#replyAfterChange();
  }

  async moveLeader(id: number): Promise<void> {
    if (this.#service.node.status().role !== "leader") throw refused("not leader");
    const isVoter = this.#roster.list().some((one) => one.id === id && one.part === "voter");
    if (!isVoter) throw refused("bad leader transferee");
    await this.#members.lead(id).catch(reject);
    if (this.#leader !== id) throw new RpcError("unavailable", "etcdserver: leader changed");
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

function memberOf(members: readonly ListedMember[], id: number): ListedMember {
  const member = members.find((one) => one.id === id);
  if (member === undefined) throw notFound();
  return member;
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
  const known = REFUSALS.find(([pattern]) => pattern.test(cause.message));
  return known?.[1]() ?? refused(cause.message);
}

function notFound(): RpcError {
  return new RpcError("not-found", "etcdserver: member not found");
}

function refused(text: string): RpcError {
  return new RpcError("failed-precondition", `etcdserver: ${text}`);
}
