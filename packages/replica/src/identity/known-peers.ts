/**
 * What this node has learned about its peers since it started: the formats and the release of each,
 * and what each has on its disk. `handshakes.ts` fills it with the hellos that it has accepted, and
 * uses it to recognize a peer whose directory has gone back in time.
 */

import type { Index, Members, Message, NodeId, Term } from "@holdfast/raft";
import { receiversOf } from "@holdfast/raft";
import type { Formats } from "../basics/formats.ts";
import type { FormatsFile } from "../store/formats-file.ts";
import type { Start } from "../store/identity.ts";
import type { Core } from "../turn/core.ts";
import type { FoundingMeeting, PeerProgram } from "./founding-meeting.ts";
import type { Hello } from "./hello.ts";
import type { JoiningOptions } from "./joining.ts";

export interface KnownPeersOptions {
  /** After a start, how long to wait for the hellos of all peers, in milliseconds. */
  readonly peerWaitMs: number;
  readonly formatsFile?: Pick<FormatsFile, "note">;
}

type Options = KnownPeersOptions &
  Pick<JoiningOptions, "identity" | "clock"> & {
    /** What this node announces. */
    readonly formats: () => Formats;
  };

/** What this node remembers of a peer, updated with each message. */
interface KnownPeer {
  readonly storeId: number;
  formats: Formats;
  release: Uint8Array | undefined;
  start: Start;
  term: Term;
  index: Index;
  /**
   * The start in its last hello. It is copied to `start` with the first packet. By then the peer
   * has seen what this node remembers, so an outdated one has found out.
   */
  announced: Start;
}

/** Not a real start: every directory can confirm it. */
export const NO_START: Start = { number: 0, word: 0 };

export class KnownPeers {
  readonly #options: Options;
  readonly #core: Pick<Core, "raft">;
  readonly #meeting: FoundingMeeting;
  readonly #peers = new Map<NodeId, KnownPeer>();
  /** Peers that have not yet said what they remember of this node. */
  readonly #unheard: Set<NodeId>;
  readonly #waitEndsAt: number;
  /** A cache, because each command of an application asks for the releases. */
  #releases: { readonly members: Members; readonly byId: KnownPeers["releases"] } | undefined;

  constructor(options: Options, core: Pick<Core, "raft">, meeting: FoundingMeeting) {
    this.#options = options;
    this.#core = core;
    this.#meeting = meeting;
    const members = receiversOf(core.raft.log.members);
    this.#unheard = new Set(members.filter((id) => id !== options.identity.nodeId));
    this.#waitEndsAt = options.clock.now() + options.peerWaitMs;
  }

  /**
   * After a start, a node first learns from every reachable peer what that peer remembers of it.
   * Otherwise an outdated directory could vote before it is recognized.
   */
  get hasHeardAll(): boolean {
    return this.#unheard.size === 0 || this.#options.clock.now() >= this.#waitEndsAt;
  }

  /** The newest format that all members are ready for, by their hellos since this start. */
  get format(): number {
    const { log, config } = this.#core.raft;
    return Math.min(...[config.id, ...receiversOf(log.members)].map((id) => this.formatOf(id)));
  }

  /**
   * The same for one node. One that hasn't been heard may run the oldest release that fits. One of
   * an even older release counts alike, as it is refused until it has been upgraded (formats-5).
   */
  formatOf(id: NodeId): number {
    const { oldest, newest } = this.#options.formats();
    return id === this.#core.raft.config.id
      ? newest
      : Math.max(oldest, this.#programOf(id)?.formats.newest ?? oldest);
  }

  /** The nodes whose hellos have been accepted. They needn't be members. */
  get ids(): readonly NodeId[] {
    return [...this.#peers.keys()];
  }

  /** The releases of the other members; undefined for those that have not said theirs. */
  get releases(): ReadonlyMap<NodeId, Uint8Array | undefined> {
    const { log, config } = this.#core.raft;
    if (this.#releases?.members !== log.members) {
      const others = receiversOf(log.members).filter((id) => id !== config.id);
      const byId = new Map(others.map((id) => [id, this.#programOf(id)?.release]));
      this.#releases = { members: log.members, byId };
    }
    return this.#releases.byId;
  }

  /** The number of the start in which a node has sent its last hello; undefined without one. */
  startOf(id: NodeId): number | undefined {
    const { nodeId, start } = this.#options.identity;
    return (id === nodeId ? start : this.#peers.get(id)?.announced)?.number;
  }

  memoryOf(id: NodeId): Readonly<KnownPeer> | undefined {
    return this.#peers.get(id);
  }

  /**
   * Whether the newest configuration has another directory for this node. One that it doesn't know
   * may be newer than the local log, or may not know yet that it was removed (identity-3).
   */
  hasOtherStore({ from, storeId }: Pick<Hello, "from" | "storeId">): boolean {
    const record = this.#core.raft.log.members.nodes.find(({ id }) => id === from);
    return record !== undefined && record.storeId !== storeId;
  }

  /** Call this when the peer has answered, or can't be reached. */
  stopAwaiting(peer: NodeId): void {
    this.#unheard.delete(peer);
  }

  /** Records an accepted hello. Returns whether the peer has started since its last hello. */
  remember({ from, storeId, start, formats, release }: Hello): boolean {
    const known = this.#peers.get(from);
    const isNewStart = known?.announced.word !== start.word;
    this.#releases = undefined;
    this.#options.formatsFile?.note(from, formats.newest);
    if (known === undefined) {
      const nothing = { start: NO_START, term: 0, index: 0 };
      this.#peers.set(from, { storeId, formats, release, ...nothing, announced: start });
    } else {
      known.announced = start;
      known.formats = formats;
      known.release = release;
    }
    return isNewStart;
  }

  /**
   * Notes what this message proves about the sender's disk: a later start of that node must still
   * have it.
   */
  heard(message: Message): void {
    const peer = this.#peers.get(message.from);
    if (peer === undefined) return;
    peer.start = peer.announced;
    if (message.term > peer.term) {
      peer.term = message.term;
      peer.index = 0;
    }
    const index = durableIndexIn(message);
    if (message.term === peer.term && index > peer.index) peer.index = index;
  }

  #programOf(id: NodeId): PeerProgram | undefined {
    const known = this.#peers.get(id) ?? this.#meeting.programs.get(id);
    if (known === undefined || this.#peers.has(id)) return known;
    return this.hasOtherStore({ from: id, storeId: known.storeId }) ? undefined : known;
  }
}

/** The last index that the sender reports as durable; 0 if the message says nothing about it. */
function durableIndexIn(message: Message): Index {
  switch (message.kind) {
    case "append-request":
      return message.durable;
    case "append-response":
      return message.accepted ? message.index : 0;
    case "snapshot-response":
      return message.matchIndex;
    default:
      return 0;
  }
}
