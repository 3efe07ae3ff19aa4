/**
 * Collects the founders of a new cluster. All of them must be running at the same time, each with
 * an empty directory. If a majority were enough, nodes that lost their disks could found a second,
 * empty cluster in place of the first.
 */

import type { NodeId } from "@holdfast/raft";
import type { Clock } from "../ports.ts";
import type { Founder, Founding } from "./founding.ts";
import { markedId } from "./founding-mark.ts";
import type { Hello, Memory } from "./hello.ts";
import type { Identity } from "./identity.ts";
import type { Neighborhood } from "./neighborhood.ts";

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

export interface MeetingOptions {
  readonly identity: Identity;
  /** The founders in the options, sorted, and where they can be reached. */
  readonly members: readonly NodeId[];
  readonly addresses: Readonly<Record<NodeId, string>>;
  readonly clock: Clock;
  /** See `ReplicaOptions`. */
  readonly foundingMark?: number | undefined;
  readonly neighborhood?: Neighborhood | undefined;
  /** See `Restoring`. */
  readonly restoring?: { readonly veto: string | undefined } | undefined;
}

export class FoundingMeeting {
  readonly #identity: Identity;
  readonly #addresses: MeetingOptions["addresses"];
  readonly #others: readonly NodeId[];
  readonly #clock: Clock;
  readonly #mark: number | undefined;
  readonly #present = new Map<NodeId, Present>();

  constructor({ identity, members, addresses, clock, foundingMark }: MeetingOptions) {
    this.#mark = foundingMark;
    this.#identity = identity;
    this.#addresses = addresses;
    this.#others = members.filter((id) => id !== identity.nodeId);
    this.#clock = clock;
  }

  memoryOf(id: NodeId): Memory | undefined {
    return this.#find(id)?.memory;
  }

  missing(): readonly NodeId[] {
    return this.#others.filter((id) => this.#find(id) === undefined);
  }

  /** False if the sender, or this node, is present with another directory. */
  fits({ from, storeId, memory }: Hello): boolean {
    const known = this.#find(from);
    if (known !== undefined && known.memory.storeId !== storeId) return false;
    return memory === undefined || memory.storeId === this.#identity.storeId;
  }

  /**
   * Notes that this founder has answered at its address in the list. A call doesn't count: it may
   * come from another deployment, which still has an address that this node has inherited.
   */
  meet({ from, storeId, start, memory }: Hello): void {
    this.#present.set(from, {
      memory: { storeId, start, term: 0, index: 0 },
      heardAt: this.#clock.now(),
      knowsMe: memory !== undefined,
    });
  }

  /**
   * Returns the founding record once all founders are present. Only the founder with the lowest id
   * writes one.
   */
  conclude(): Founding | undefined {
    const { nodeId, storeId } = this.#identity;
    const founders = [this.#founder(nodeId, storeId)];
    for (const id of this.#others) {
      const present = this.#find(id);
      if (id < nodeId || present === undefined || !present.knowsMe) return undefined;
      founders.push(this.#founder(id, present.memory.storeId));
    }
    return { clusterId: markedId(this.#identity.newId(), this.#mark), founders };
  }

  #founder(id: NodeId, storeId: number): Founder {
    return { id, storeId, address: this.#addresses[id] ?? "" };
  }

  #find(id: NodeId): Present | undefined {
    const present = this.#present.get(id);
    if (present === undefined) return undefined;
    return this.#clock.now() - present.heardAt <= PRESENT_MS ? present : undefined;
  }
}
