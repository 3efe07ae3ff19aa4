/**
 * Collects the founders of a new cluster. All of them must be running at the same time, each with
 * an empty directory. If a majority were enough, nodes that lost their disks could found a second,
 * empty cluster in place of the first.
 */

import type { NodeId } from "@holdfast/raft";
import type { Clock } from "../ports.ts";
import type { Founder } from "../store/founding.ts";
import type { Identity } from "../store/identity.ts";
import type { Facts } from "../store/phase.ts";
import type { Hello, Memory } from "./hello.ts";
import type { Listening } from "./listening.ts";

/**
 * A node counts as gone after this time without a hello. Nodes that can't connect repeat their
 * hellos about once a second.
 */
export const PRESENT_MS = 5000;

interface Present {
  readonly memory: Memory;
  readonly heardAt: number;
  /** True once its hello names the directory of this node. */
  readonly knowsMe: boolean;
}

/** What runs on the directory of another node. */
export type PeerProgram = Pick<Hello, "storeId" | "formats" | "release">;

export interface MeetingOptions {
  readonly identity: Identity;
  /** The founders in the options, sorted, and where they can be reached. */
  readonly members: readonly NodeId[];
  readonly addresses: Readonly<Record<NodeId, string>>;
  readonly clock: Clock;
  /** See `ReplicaOptions`. */
  readonly foundingMark?: number | undefined;
  /** See `Restoring`. */
  readonly restoring?: { readonly firstVeto: string | undefined } | undefined;
}

export type Finding = Facts & {
  /** Those of an empty cluster, including this node. Valid if the next move is to found it. */
  readonly founders: readonly Founder[];
  /** The addresses of all nodes with which a restore compares its backups. */
  readonly others: readonly string[];
};

/** Reports what the others have answered, and decides nothing. One is for lists, one for DNS. */
export interface Finder {
  find(): Finding;
}

export class FoundingMeeting implements Finder {
  /**
   * What the other founders have said about their programs while they were empty. One of them may
   * die before it connects as a member, and must not count as the oldest release then.
   */
  readonly programs: Map<NodeId, PeerProgram> = new Map();
  readonly #identity: Identity;
  readonly #addresses: MeetingOptions["addresses"];
  readonly #others: readonly NodeId[];
  readonly #clock: Clock;
  readonly #listening: Pick<Listening, "isOver">;
  readonly #present = new Map<NodeId, Present>();

  constructor(
    { identity, members, addresses, clock }: MeetingOptions,
    listening: Pick<Listening, "isOver">,
  ) {
    this.#listening = listening;
    this.#identity = identity;
    this.#addresses = addresses;
    this.#others = members.filter((id) => id !== identity.nodeId);
    this.#clock = clock;
  }

  memoryOf(id: NodeId): Memory | undefined {
    return this.#heard(id)?.memory;
  }

  missing(): readonly NodeId[] {
    return this.#others.filter((id) => this.#heard(id) === undefined);
  }

  /** False if the sender, or this node, is present with another directory. */
  fits({ from, storeId, memory }: Hello): boolean {
    const known = this.#heard(from);
    if (known !== undefined && known.memory.storeId !== storeId) return false;
    return memory === undefined || memory.storeId === this.#identity.storeId;
  }

  /**
   * Notes that this founder has answered at its address in the list. A call doesn't count: it may
   * come from another deployment, which still has an address that this node has inherited.
   */
  meet(hello: Hello): void {
    const { from, storeId, start, memory } = hello;
    this.programs.set(from, hello);
    this.#present.set(from, {
      memory: { storeId, start, term: 0, index: 0 },
      heardAt: this.#clock.now(),
      knowsMe: memory !== undefined,
    });
  }

  find(): Finding {
    const { nodeId, storeId } = this.#identity;
    const others = this.#others.map((id) => ({ id, present: this.#heard(id) }));
    const met = others.flatMap(({ id, present }) =>
      present ? this.#founder(id, present.memory.storeId) : [],
    );
    return {
      by: "list",
      hasListened: this.#listening.isOver,
      isAlone: others.length === 0,
      areAllEmpty: met.length === others.length,
      areAllWilling: others.every(({ present }) => present?.knowsMe),
      isFirst: others.every(({ id }) => id > nodeId),
      founders: [this.#founder(nodeId, storeId), ...met],
      others: others.map(({ id }) => this.#addresses[id] ?? ""),
    };
  }

  #founder(id: NodeId, storeId: number): Founder {
    return { id, storeId, address: this.#addresses[id] ?? "" };
  }

  #heard(id: NodeId): Present | undefined {
    const present = this.#present.get(id);
    if (present === undefined) return undefined;
    return this.#clock.now() - present.heardAt <= PRESENT_MS ? present : undefined;
  }
}
