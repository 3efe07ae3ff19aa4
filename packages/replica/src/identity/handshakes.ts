/**
 * Decides which nodes may connect. Before any packet, two nodes compare their cluster, their
 * directories and what each remembers of the other. A node with a wrong, emptied or outdated
 * directory is refused, so it neither votes nor counts, and the core never sees its messages.
 */

import { isVoter, type Message, NO_NODE, type NodeId } from "@holdfast/raft";
import { FORMATS, type Formats, isCompatible } from "../basics/formats.ts";
import { SecondClusterError, StoreOutdatedError } from "../basics/identity-errors.ts";
import { nameOf, numberOf } from "../basics/node-id.ts";
import type { Verdict } from "../basics/verdict.ts";
import type { Greeting, Network, Receiver } from "../ports.ts";
import { isFounder } from "../store/founding.ts";
import { markedList } from "../store/founding-mark.ts";
import type { Core } from "../turn/core.ts";
import { CodecError } from "../wire/codec-error.ts";
import { type ContactOptions, Contacts } from "./contacts.ts";
import { Entrance } from "./entrance.ts";
import { FoundingMeeting } from "./founding-meeting.ts";
import {
  type Answer,
  decodeAnswer,
  decodeHello,
  encodeAnswer,
  encodeHello,
  type Hello,
} from "./hello.ts";
import { Joining, type JoiningOptions } from "./joining.ts";
import { KnownPeers, type KnownPeersOptions, NO_START } from "./known-peers.ts";
import { Listening } from "./listening.ts";
import { Listings } from "./listings.ts";
import { isOutside, MemberRecords } from "./member-records.ts";
import { type ProofOptions, ProofRule } from "./proof-rule.ts";
import { RestoredFounder } from "./restored-founder.ts";
import { calleeOf, isSecondCluster, Places } from "./second-cluster.ts";
import { Sightings } from "./sightings.ts";
import { isWait, type Listing } from "./waits.ts";
import { Withdrawals } from "./withdrawals.ts";

export interface HandshakeOptions
  extends JoiningOptions,
    ContactOptions,
    KnownPeersOptions,
    ProofOptions {
  readonly network: ContactOptions["network"] &
    Pick<Network, "isHeard" | "reconnect" | "provesPeers">;
  /** See `ReplicaOptions`. */
  readonly replaceAfterMs: number;
  /** See `listeningMs`. Default 0. */
  readonly listenMs?: number;
  /** What this node can read. Default: the formats of this release. */
  readonly formats?: Formats;
  /** See `ReplicaHooks`. */
  readonly holdsFormat?: ((stored: number) => boolean) | undefined;
  /** See `ReplicaOptions`. */
  readonly release?: Uint8Array | undefined;
}

/** The parts of the core that handshakes use. */
export type HandshakeCore = Pick<Core, "raft" | "now" | "step" | "fail" | "diskFailed" | "broken">;

/** Verdicts for nodes that have shown that they belong to the cluster. Only they learn its id. */
const TRUSTED: readonly Verdict[] = [
  "welcome",
  "starting",
  "founded",
  "newcomer",
  "twin",
  "outdated",
];

export class Handshakes implements Pick<Receiver, "hello" | "greeted" | "answered"> {
  /** For the hellos from now on. */
  release: Uint8Array | undefined;
  readonly sightings: Sightings;
  readonly entrance: Entrance;
  readonly meeting: FoundingMeeting;
  readonly peers: KnownPeers;
  readonly records: MemberRecords;
  readonly proofRule: ProofRule;
  readonly #options: HandshakeOptions;
  /** What this node announces, and the format that it requires of a member. */
  #formats: Formats;
  #requiredFormat = 0;
  readonly #core: HandshakeCore;
  readonly #listening: Listening;
  readonly #listings: Listings;
  readonly #joining: Joining;
  readonly #restored: RestoredFounder;
  readonly #contacts: Contacts;
  readonly #withdrawals: Withdrawals;
  readonly #places = new Places();
  readonly #startedAt: number;

  /** Fails the core only after the current event, never from within a method. */
  constructor(options: HandshakeOptions, core: HandshakeCore) {
    const { identity, clock, replaceAfterMs, listenMs = 0 } = options;
    this.release = options.release;
    this.sightings = new Sightings(options.network, clock);
    this.#options = options;
    this.#formats = announcedFormats(options);
    this.#core = core;
    const start = { hasDiscovery: options.neighborhood !== undefined, mustListen: listenMs > 0 };
    const entrance = new Entrance(options, core, start);
    this.entrance = entrance;
    this.#listening = new Listening(clock, listenMs, () => {
      // A lone founder gets its members now. Several found their cluster at their next hello.
      if (entrance.is("listening")) entrance.becomeMember();
    });
    this.meeting = new FoundingMeeting(options, this.#listening);
    const proofRule = new ProofRule(options, core);
    this.proofRule = proofRule;
    this.#listings = new Listings(core);
    this.#contacts = new Contacts(options);
    this.#joining = new Joining(options, entrance, this.meeting, this.#contacts);
    this.#restored = new RestoredFounder(options, core, entrance, this);
    this.#withdrawals = new Withdrawals(core, options.network, replaceAfterMs);
    this.records = new MemberRecords(
      core,
      this.#contacts,
      replaceAfterMs,
      this.#withdrawals,
      proofRule,
    );
    this.peers = new KnownPeers({ ...options, formats: () => this.#formats }, core, this.meeting);
    this.#startedAt = clock.now();
    const parts = { contacts: this.#contacts, records: this.records, entrance, proofRule };
    const fail = (error: Error): void => this.#refuse(error);
    options.neighborhood?.attach({
      identity,
      raft: core.raft,
      meeting: this.meeting,
      fail,
      ...parts,
    });
  }

  get restored(): RestoredFounder {
    return this.#restored;
  }

  /** Why this node doesn't take part in a cluster yet; undefined if it does. */
  get trouble(): string | undefined {
    if (this.entrance.is("held")) return this.#options.neighborhood?.trouble;
    return this.#options.identity.founding === undefined ? this.#joining.trouble : undefined;
  }

  /** See `Listings.own`. It is `pending` while peers have yet to answer after a start. */
  get listing(): Listing["record"] | "pending" | undefined {
    return this.peers.hasHeardAll ? this.#listings.own : "pending";
  }

  /**
   * Whether this directory has entered a cluster that had data before, or waits to. That is a
   * cluster which others have founded, or one that continues a backup.
   */
  get isNewcomer(): boolean {
    const { founding, storeId, nodeId, number } = this.#options.identity;
    if (founding !== undefined) return nodeId !== number || founding.origin !== undefined;
    const { phase, veto, isRestoreExpected } = this.entrance;
    if (veto !== undefined) return true;
    if (phase.kind !== "entering") return phase.kind !== "new" || isRestoreExpected;
    const isRestoring = phase.founding.origin !== undefined;
    return isRestoring || !isFounder(phase.founding, { id: number, storeId });
  }

  /** Whether an empty or a restored directory has yet to hear if the others have a cluster. */
  get isAsking(): boolean {
    return (this.entrance.is("new") || this.#restored.isAlone) && this.#joining.unasked.size > 0;
  }

  /** Whether it may become a founder, and still waits for members that may know it. */
  get isListening(): boolean {
    // A founder that leaves must not open in the moment before it stops.
    const { kind } = this.entrance.phase;
    return !this.#listening.isOver && ["new", "listening", "leaving"].includes(kind);
  }

  /** Where the node has said that it is; empty if it wasn't heard. */
  announcedBy(id: NodeId): string {
    return this.#contacts.announcedBy(id);
  }

  /** Called in each upkeep: connects to new members, and records what has changed. */
  follow(): void {
    // A restored node goes on calling the others in its list, although they aren't members.
    if (!this.#restored.isAlone) this.#contacts.follow(this.#core.raft.log.members);
    this.#places.follow(this.#core.raft.log.members, this.#options.clock);
    this.#withdrawals.update();
    this.records.update();
    this.#restored.follow();
    this.followFormats();
  }

  /**
   * Only a new connection has a hello. So this node dials all peers again if it announces other
   * formats (formats-4), and those that lack a format that it has come to require (formats-3).
   */
  followFormats(): void {
    const { identity, network } = this.#options;
    const formats = announcedFormats(this.#options);
    const required = identity.format ?? 0;
    const isChanged = formats.newest !== this.#formats.newest;
    if (!isChanged && required === this.#requiredFormat) return;
    [this.#formats, this.#requiredFormat] = [formats, required];
    for (const id of this.peers.ids) {
      if (isChanged || this.peers.formatOf(id) < required) network.reconnect?.(id);
    }
  }

  stop(): void {
    this.#listening.stop();
  }

  hello(peer: NodeId): Uint8Array {
    const listed = this.#contacts.listedFor(peer);
    const place = this.#places.of(peer, this.#core.raft, this.#options.clock.now(), listed);
    return encodeHello({ place, ...this.#helloTo(peer, true) });
  }

  greeted(bytes: Uint8Array, isHeard: (from: NodeId) => boolean, ip?: string): Greeting {
    let from = NO_NODE;
    let verdict: Verdict = "unreadable";
    let listing: Listing | undefined;
    try {
      const hello = decodeHello(bytes);
      from = hello.from;
      // A replica that has moved may not know its address before DNS does (discovery-3).
      const address = hello.address || (ip && this.#options.neighborhood?.addressAt(ip)) || "";
      verdict = this.#judge({ ...hello, address }, isHeard);
      if (verdict === "welcome" || isWait(verdict)) listing = this.#listings.of(hello);
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
    }
    const hello = this.#helloTo(from, TRUSTED.includes(verdict));
    const answer = { verdict, hello, listing };
    if (verdict !== "welcome") return { from, verdict, answer: encodeAnswer(answer) };
    // An empty directory isn't called back: it may belong to another deployment (identity-14).
    this.sightings.welcomed(from, ip);
    const ips = this.sightings.reportFor(from);
    return { from, verdict, answer: encodeAnswer({ ips, ...answer }) };
  }

  answered(peer: NodeId, bytes: Uint8Array): Verdict {
    let answer: Answer;
    try {
      answer = decodeAnswer(bytes);
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      return "unreadable";
    }
    this.peers.stopAwaiting(peer);
    this.#joining.unasked.delete(peer);
    return this.#judgeAnswer(answer, peer);
  }

  /** The peer can't be reached now: don't wait for its hello. */
  unreachable(peer: NodeId): void {
    this.peers.stopAwaiting(peer);
    this.#joining.unasked.delete(peer);
    this.#contacts.lost(peer);
  }

  /** Call this for each message from a peer. */
  heard(message: Message): void {
    this.#contacts.needsAnswer(message.from);
    this.#withdrawals.heard(message.from);
    if (message.kind === "append-request")
      this.#listings.leaderCommit = Math.max(this.#listings.leaderCommit, message.commit);
    this.peers.heard(message);
  }

  #helloTo(to: NodeId, isTrusted: boolean): Hello {
    const { identity, members, foundingMark } = this.#options;
    const { nodeId: from, founding, storeId, start } = identity;
    const hello: Hello = {
      from,
      to,
      storeId,
      start,
      formats: this.#formats,
      founding,
      name: nameOf(identity.number),
      address: this.#contacts.ownAddress,
      members: founding === undefined ? markedList(members, foundingMark) : [],
      // The meeting may have had another directory under this number than the founding record.
      memory: founding === undefined ? this.#joining.memoryOf(to) : this.peers.memoryOf(to),
      release: this.release,
    };
    if (isTrusted || founding === undefined) return hello;
    const hidden = { storeId: 0, start: NO_START, founding: undefined, memory: undefined };
    return { from, to, formats: this.#formats, name: "", address: "", members: [], ...hidden };
  }

  #judge(hello: Hello, isHeard: (from: NodeId) => boolean): Verdict {
    const { identity } = this.#options;
    const { founding } = identity;
    if (founding === undefined)
      return this.#lacksFormat(hello) ? "other-formats" : this.#joining.judge(hello);
    if (hello.founding === undefined) return this.#judgeEmpty(hello);
    if (founding.clusterId !== hello.founding.clusterId) {
      if (this.#restored.isRival(hello)) {
        this.#restored.rivals?.met(hello.address, false);
        return "restored-too";
      }
      this.#restored.calledBy(hello, this.#contacts.ownAddress);
      // With discovery, an IP address says nothing about whom an operator has meant.
      if (!this.#options.neighborhood) this.#leaveIfSecond(hello, hello.founding.clusterId);
      return "other-cluster";
    }
    if (this.#lacksFormat(hello)) return "other-formats";
    if (hello.to === identity.nodeId) return this.#judgeMember(hello, isHeard);
    return this.#mayBeRemoved(hello.to) ? "newcomer" : "other-node";
  }

  /** This node has a cluster, and the sender has none. */
  #judgeEmpty(hello: Hello): Verdict {
    if (hello.to !== this.#options.identity.number) return "other-node";
    if (this.#lacksFormat(hello)) return "other-formats";
    if (!this.#restored.awaits(hello)) return this.records.judge(hello);
    return this.proofRule.isClosed ? "unproven" : "joining";
  }

  /**
   * Whether the two nodes share no format, or this one may have entries that the sender can't read
   * (formats-3). It is asked only about nodes that want to take part, because two clusters must
   * notice each other in any case.
   */
  #lacksFormat({ formats }: Hello): boolean {
    if (!isCompatible(this.#formats, formats)) return true;
    return formats.newest < (this.#options.identity.format ?? 0);
  }

  /** A node that doesn't vote asks for no votes, so no answer reports its removal (members-9). */
  #mayBeRemoved(called: NodeId): boolean {
    const { raft } = this.#core;
    const { number, nodeId } = this.#options.identity;
    return isOutside(raft) || (numberOf(called) === number && !isVoter(raft.log.members, nodeId));
  }

  #leaveIfSecond(hello: Hello, clusterId: number): void {
    const { identity, clock, foundingMark } = this.#options;
    const { members } = this.#core.raft.log;
    const address = this.#contacts.ownAddress;
    const runningMs = clock.now() - this.#startedAt;
    const isKnownByAddress = foundingMark !== undefined;
    const called = { identity, members, address, runningMs, isKnownByAddress };
    const callee = this.isListening ? calleeOf(hello, called) : "another";
    if (this.isListening ? callee === "another" : !isSecondCluster(hello, called)) return;
    this.#listening.stop();
    this.entrance.moveTo({ kind: "leaving" });
    if (callee === "perhaps") {
      // In doubt, it neither serves a second cluster nor enters a foreign one.
      this.#refuse(new SecondClusterError(hello, hello.place?.address ?? "another address"));
      return;
    }
    identity.leaveFor(clusterId, isKnownByAddress ? numberOf(hello.to) : identity.number);
    this.#refuse(new SecondClusterError(hello));
  }

  /** Both nodes belong to this cluster. */
  #judgeMember(hello: Hello, isHeard: (from: NodeId) => boolean): Verdict {
    const { from, start } = hello;
    if (this.peers.hasOtherStore(hello)) return "other-store";
    this.peers.stopAwaiting(from);
    this.#withdrawals.heard(from);
    if (!this.#confirms(hello)) return "outdated";
    const known = this.peers.memoryOf(from);
    if (known !== undefined) {
      // The connections of a process end with it. If one of them is still alive, this is a second
      // process.
      if (known.announced.word !== start.word && isHeard(from)) return "twin";
      if (known.start.word !== start.word && known.start.number >= start.number) return "outdated";
    }
    this.#remember(hello);
    return this.peers.hasHeardAll ? "welcome" : "starting";
  }

  #judgeAnswer(answer: Answer, peer: NodeId): Verdict {
    const { verdict, hello } = answer;
    const { founding, nodeId } = this.#options.identity;
    if (founding === undefined) return this.#joining.judgeAnswer(peer, answer);
    this.#restored.answered(peer, answer, this.#joining.unasked.size === 0);
    if (TRUSTED.includes(verdict) && this.#lacksFormat(hello)) return "other-formats";
    if (verdict === "newcomer") {
      this.records.found(peer, hello);
      return verdict;
    }
    if (hello.founding === undefined) return verdict === "welcome" ? "unreadable" : verdict;
    if (hello.from !== peer) return "other-node";
    // This node has got its id in the meantime. The answer is still about its number.
    if (hello.to !== nodeId) return "founding";
    if (founding.clusterId !== hello.founding.clusterId) return "other-cluster";
    if (this.peers.hasOtherStore(hello)) return "other-store";
    if (!this.#confirms(hello)) return "outdated";
    this.#remember(hello);
    if (answer.listing !== undefined) this.#listings.told(answer.listing);
    if (answer.ips !== undefined) this.sightings.reported(answer.ips);
    return verdict;
  }

  /** Whether this directory has everything that the peer remembers of it. */
  #confirms({ from, memory }: Hello): boolean {
    if (memory === undefined) return true;
    const { identity } = this.#options;
    const { term, log } = this.#core.raft;
    const { lastIndex } = log;
    const isShort = memory.term > term || (memory.term === term && memory.index > lastIndex);
    if (memory.storeId === identity.storeId && identity.remembers(memory.start) && !isShort) {
      return true;
    }
    this.#refuse(new StoreOutdatedError(from, memory, { term, index: lastIndex }));
    return false;
  }

  #remember(hello: Hello): void {
    const { from, address } = hello;
    const isNewStart = this.peers.remember(hello);
    if (this.#contacts.heard(from, address) || isNewStart) this.records.recheck(from);
  }

  #refuse(error: Error): void {
    this.#options.clock.soon(() => this.#core.fail(error));
  }
}

/** A hold hides the newest format, unless the directory has that already. */
function announcedFormats({ formats = FORMATS, holdsFormat, identity }: HandshakeOptions): Formats {
  const stored = identity.format ?? 0;
  const isHeld = stored < formats.newest && holdsFormat?.(stored) === true;
  return isHeld ? { ...formats, newest: formats.oldest } : formats;
}
