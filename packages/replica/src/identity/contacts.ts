/**
 * Tells the network which nodes to connect to, and where they may be (identity-6). Addresses are
 * only hints: the handshake shows whether the right node answers.
 */

import type { Members, NodeId } from "@holdfast/raft";
import { receiversOf } from "@holdfast/raft";
import { isNumber, nameOf, numberOf } from "../basics/node-id.ts";
import type { Network } from "../ports.ts";
import type { Identity } from "../store/identity.ts";

export interface ContactOptions {
  readonly identity: Identity;
  /** Addresses in the options, by the number of the node. */
  readonly addresses: Readonly<Record<NodeId, string>>;
  readonly network: Pick<Network, "setPeer" | "acknowledgedMsAgo">;
}

export class Contacts {
  readonly #identity: ContactOptions["identity"];
  readonly #network: ContactOptions["network"];
  /** Addresses in the options, or else those that discovery has found, by name. */
  #given: ReadonlyMap<string, string>;
  /** What nodes have said about themselves. */
  readonly #announced = new Map<NodeId, string>();
  /** The nodes that the network connects to. */
  readonly #known = new Set<NodeId>();
  #members: Members | undefined;

  constructor({ identity, addresses, network }: ContactOptions) {
    const { number } = identity;
    const given = Object.entries(addresses).map(([id, address]) => [Number(id), address] as const);
    this.#identity = identity;
    this.#network = network;
    this.#given = new Map(given.map(([id, address]) => [nameOf(id), address]));
    for (const [id, address] of given) {
      if (id === number) continue;
      this.#known.add(id);
      network.setPeer?.(id, [address]);
    }
  }

  /** Called often. Connects to the members of the newest configuration. */
  follow(members: Members): void {
    if (members === this.#members || members.voters.length === 0) return;
    this.#members = members;
    for (const { id } of members.nodes) this.#connect(id);
    for (const id of this.#known) {
      // A node that was removed may still have to learn that.
      const isConnected = this.#network.acknowledgedMsAgo?.(id) !== Number.POSITIVE_INFINITY;
      if (!this.#isMember(id) && !isConnected) this.#forget(id);
    }
  }

  /** Takes these addresses, by number, in place of those in the options. */
  relist(addresses: ReadonlyMap<NodeId, string>): void {
    this.#given = new Map(Array.from(addresses, ([id, address]) => [nameOf(id), address]));
    for (const { id } of this.#members?.nodes ?? []) this.#connect(id);
  }

  /** Where other nodes can reach this one; empty if the options don't say. */
  get ownAddress(): string {
    return this.listedFor(this.#identity.number) ?? "";
  }

  /** The address that the options have for this node. A bare replica may list any large id. */
  listedFor(id: NodeId): string | undefined {
    return this.#given.get(nameOf(id)) ?? this.#given.get(nameOf(numberOf(id)));
  }

  /** Makes a node without a cluster ask at this address, too. It knows others only by number. */
  callBack(id: NodeId, address: string): void {
    const number = numberOf(id);
    if (address === "" || !isNumber(number) || number === this.#identity.number) return;
    this.#known.add(number);
    this.#network.setPeer?.(number, [...new Set([this.listedFor(id) ?? address, address])]);
  }

  /**
   * A node of this cluster has connected, and says where it can be reached. It needn't be a member:
   * it may be newer than the local log, or removed. False if that was known.
   */
  heard(id: NodeId, address: string): boolean {
    if (address === "" || this.#announced.get(id) === address) return false;
    this.#announced.set(id, address);
    this.#connect(id);
    return true;
  }

  /**
   * This node has sent a message, so it needs an answer. It may lead without being a member of the
   * local log, and its connection may have outlived the one to it.
   */
  needsAnswer(id: NodeId): void {
    if (!this.#known.has(id)) this.#connect(id);
  }

  /** What the node has last said about its address; empty if it has said nothing. */
  announcedBy(id: NodeId): string {
    return id === this.#identity.nodeId ? this.ownAddress : (this.#announced.get(id) ?? "");
  }

  lost(id: NodeId): void {
    if (this.#members !== undefined && !this.#isMember(id)) this.#forget(id);
  }

  /** The places where the node may be, the most likely first. */
  addressesOf(id: NodeId): readonly string[] {
    const record = this.#members?.nodes.find((one) => one.id === id);
    const all = [
      this.#announced.get(id),
      record && this.#given.get(record.name),
      record?.address,
    ].filter((address) => address !== undefined && address !== "");
    return [...new Set(all as string[])];
  }

  #connect(id: NodeId): void {
    const addresses = this.addressesOf(id);
    if (id === this.#identity.nodeId || addresses.length === 0) return;
    this.#known.add(id);
    this.#network.setPeer?.(id, addresses);
  }

  #forget(id: NodeId): void {
    this.#known.delete(id);
    this.#network.setPeer?.(id, []);
  }

  #isMember(id: NodeId): boolean {
    const members = this.#members;
    if (members === undefined) return false;
    return members.nodes.some((one) => one.id === id) || receiversOf(members).includes(id);
  }
}
