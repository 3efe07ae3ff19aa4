/**
 * The names and client URLs of the members. They are not in the log, so they need no leader and no
 * new format. A member that serves clients asks the others on their peer ports. It believes what
 * each says of itself, and fills gaps with what it says of others.
 */

import { createHash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { CallError, type OperatorRequest } from "@holdfast/library";
import { type MemberInfo, partOf, recordsOf } from "@holdfast/member";
import type { Members, NodeId, NodeRecord } from "@holdfast/raft";
import type { Replica } from "@holdfast/replica";
import { numberOf } from "@holdfast/replica";
import type { TcpNetwork } from "../network/network.ts";
import { performance } from "../system/performance.ts";
import { clearInterval, setInterval } from "../system/timers.ts";
import { type Profile, type RosterData, readRoster, rosterIn, writeRoster } from "./roster-file.ts";

/** The name is empty if it has never started, and its number if it has no other. */
export type ListedMember = Omit<MemberInfo, "isLeader"> & Profile;

type RosterReplica = Pick<Replica<unknown>, "announcedBy" | "members" | "status">;
type RosterNetwork = Pick<TcpNetwork, "call" | "acknowledgedMsAgo">;

/** `tag` stands for its directory, and is 0 until it has one. */
type Tagged = Pick<NodeRecord, "id" | "address"> & { readonly tag: number };

const CHECK_MS = 250;
/** Interval of asking all again while the profile of a member is missing. */
const AGAIN_MS = 5000;

export class Roster {
  readonly #replica: RosterReplica;
  readonly #network: RosterNetwork;
  readonly #dir: string;
  /** By directory, like the next two: a number may pass to another member. */
  readonly #profiles = new Map<number, Profile>();
  readonly #asked = new Set<number>();
  readonly #asking = new Map<number, Promise<void>>();
  #own: Profile | undefined;
  #members: Members | undefined;
  #highest: NodeId = 1;
  #askedAllAt = 0;
  #isChanged = false;
  #saved = "";
  #saving: Promise<void> = Promise.resolve();
  #checks: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(replica: RosterReplica, network: RosterNetwork, dir: string) {
    this.#replica = replica;
    this.#network = network;
    this.#dir = dir;
  }

  /** The highest number that a member is known to have had. */
  get highest(): NodeId {
    return Math.max(this.#highest, ...this.#replica.members.nodes.map(({ id }) => numberOf(id)));
  }

  /** Makes the profile of this member known, and begins to collect those of the others. */
  publish(profile: Profile): void {
    if (this.#isClosed) return;
    if (this.#own === undefined) this.#learn(readRoster(this.#dir));
    this.#own = profile;
    this.#members = undefined;
    this.#checks ??= setInterval(() => void this.refresh(), CHECK_MS).unref();
    void this.refresh();
  }

  /** One for each number. Empty until this member belongs to a cluster. */
  list(): readonly ListedMember[] {
    const { members } = this.#replica;
    // A member may come and go between two checks.
    this.#highest = this.highest;
    return this.#records().map(({ id, tag, address: recorded }) => {
      // After a restore, the leader records its address only once it has committed an entry.
      const address = recorded || this.#replica.announcedBy(id);
      const unknown = { name: tag === 0 ? "" : String(numberOf(id)), clientUrls: [] };
      const { name, clientUrls } = this.#profiles.get(tag) ?? unknown;
      return { id: numberOf(id), part: partOf(members, id), address, name, clientUrls };
    });
  }

  /** Resolves when the members that were due have answered or failed. Never rejects. */
  async refresh(): Promise<void> {
    if (this.#own === undefined || this.#isClosed) return;
    const { members } = this.#replica;
    if (members !== this.#members) this.#follow(members, this.#own);
    const due = members.nodes.map(tagged).filter(({ tag }) => tag !== 0 && !this.#asked.has(tag));
    const isMissing = due.some(({ tag }) => !this.#profiles.has(tag));
    if (isMissing && performance.now() > this.#askedAllAt + AGAIN_MS) this.#members = undefined;
    for (const record of due) {
      const isConnected = Number.isFinite(this.#network.acknowledgedMsAgo?.(record.id));
      if (!isConnected || this.#asking.has(record.tag)) continue;
      const asking = this.#ask(record).finally(() => this.#asking.delete(record.tag));
      this.#asking.set(record.tag, asking);
    }
    await Promise.all(this.#asking.values());
    this.#save();
  }

  /** The request isn't believed, because anyone may send it. It only shows whom to ask again. */
  answer({ tag, profile }: OperatorRequest): RosterData {
    if (typeof tag === "number" && !isDeepStrictEqual(profile, this.#profiles.get(tag))) {
      this.#asked.delete(tag);
    }
    if (this.#own !== undefined) this.#profiles.set(this.#ownTag, this.#own);
    return this.#data();
  }

  async close(): Promise<void> {
    clearInterval(this.#checks);
    this.#save();
    this.#isClosed = true;
    await this.#saving;
  }

  /** -1 while the configuration lacks this member. */
  get #ownTag(): number {
    const { id } = this.#replica.status();
    const own = this.#replica.members.nodes.find((node) => node.id === id);
    return own === undefined ? -1 : tagged(own).tag;
  }

  #follow(members: Members, own: Profile): void {
    this.#members = members;
    this.#highest = this.highest;
    this.#profiles.set(this.#ownTag, own);
    this.#asked.clear();
    this.#asked.add(this.#ownTag);
    this.#askedAllAt = performance.now();
    this.#isChanged = true;
  }

  async #ask({ id, tag, address }: Tagged): Promise<void> {
    this.#asked.add(tag);
    try {
      const request = { call: "roster", tag: this.#ownTag, profile: this.#own };
      const at = this.#replica.announcedBy(id) || address;
      this.#learn(rosterIn(await this.#network.call(at, request)), tag);
    } catch (error) {
      // A member that refuses has no roster, and calls by itself once it has one.
      const isRefused = error instanceof CallError && error.code === "CALL_REFUSED";
      if (!isRefused) this.#asked.delete(tag);
    }
  }

  #learn(roster: RosterData | undefined, source?: number): void {
    if (roster?.clusterId !== this.#replica.status().clusterId) return;
    this.#highest = Math.max(this.#highest, roster.highest);
    for (const { tag, profile } of roster.members) {
      const isNews = tag === source || !this.#profiles.has(tag);
      if (profile !== undefined && isNews) this.#profiles.set(tag, profile);
    }
    this.#isChanged = true;
  }

  /** While a directory replaces another, both have the same number. The new one counts. */
  #records(): readonly Tagged[] {
    const { members } = this.#replica;
    const byNumber = new Map<NodeId, NodeRecord>();
    for (const node of recordsOf(members)) {
      const number = numberOf(node.id);
      if (!byNumber.has(number) || partOf(members, node.id) !== "leaving")
        byNumber.set(number, node);
    }
    return [...byNumber].sort(([one], [other]) => one - other).map(([, node]) => tagged(node));
  }

  #data(): RosterData {
    const members = this.#records().map(({ id, tag, address }) => {
      const profile = this.#profiles.get(tag);
      return { id: numberOf(id), tag, address, ...(profile && { profile }) };
    });
    return { clusterId: this.#replica.status().clusterId, highest: this.highest, members };
  }

  #save(): void {
    const isChanged = this.#isChanged || this.#members !== this.#replica.members;
    if (!isChanged || this.#own === undefined || this.#isClosed) return;
    this.#isChanged = false;
    const data = this.#data();
    const text = `${JSON.stringify(data)}\n`;
    if (text === this.#saved || data.members.length === 0) return;
    this.#saved = text;
    // The log reports a disk that fails. The next change brings another attempt.
    this.#saving = this.#saving.then(() => writeRoster(this.#dir, text)).catch(() => {});
  }
}

/** Anyone may read the roster, and the id of a directory is what members know each other by. */
function tagged({ id, storeId, address }: NodeRecord): Tagged {
  const digest = createHash("sha256").update(`roster ${storeId}`).digest();
  return { id, address, tag: storeId === 0 ? 0 : digest.readUInt32BE() + 1 };
}
