/** Tries all histories of coarse moves up to a cost, depth-first. Each deviation costs 1. */

import { hashOf, hashWithout } from "./hash.ts";
import { type Cluster, type Move, movesOf, subsetsOf } from "./moves.ts";
import type { Player } from "./player.ts";

/**
 * For each server, a hash of its parts in the moves so far. Servers with the same parts are
 * interchangeable, so a move is tried with only one of their orders.
 */
type Parts = readonly number[];

const hashRaft = hashWithout(/^(config|random|outbox)$/);

export class SystematicSearch {
  readonly #player: Player;
  readonly #isOver: () => boolean;
  /** The highest budget with which each state was searched, by 53 bits of its hash. */
  readonly #seen = new Map<number, number>();

  constructor(player: Player, isOver: () => boolean) {
    this.#player = player;
    this.#isOver = isOver;
  }

  /** Returns false if `isOver` has ended the search. Throws what {@link Player.play} throws. */
  run(start: Cluster, budget: number): boolean {
    const parts = start.hosts.map(({ id, raft }) => Number(raft.log.members.voters.includes(id)));
    this.#visit(start, parts, budget);
    return !this.#isOver();
  }

  #visit(cluster: Cluster, parts: Parts, budget: number): void {
    if (budget === 0 || !this.#isNew(cluster, budget)) return;
    const partitions = subsetsOf(cluster.ids).slice(1);
    for (const move of movesOf(cluster).filter(({ cost }) => cost <= budget)) {
      for (const group of [undefined, ...partitions.filter((ids) => ids.includes(move.id))]) {
        for (const slow of [undefined, ...(group ?? cluster.ids)]) {
          const left =
            budget - move.cost - Number(group !== undefined) - Number(slow !== undefined);
          if (left >= 0) this.#try(cluster, parts, { ...move, group, slow }, left);
        }
      }
    }
  }

  #try(cluster: Cluster, before: Parts, move: Move, left: number): void {
    const parts = partsAfter(before, move);
    if (parts === undefined || this.#isOver()) return;
    const { trail } = this.#player;
    const { length } = trail;
    const after = this.#player.play(cluster, move);
    this.#visit(after, parts, left);
    trail.length = length;
    // The solos have seen every round, so an early end matters only if another move can follow.
    if (move.rounds !== undefined || left < 2) return;
    for (let rounds = 0; rounds < after.rounds - 1; rounds++) {
      this.#try(cluster, before, { ...move, rounds }, left - 1);
    }
  }

  #isNew({ hosts, mail, past }: Cluster, budget: number): boolean {
    const sorts = mail.map((box) => [...box.keys()].sort());
    const hashFrom = (first: number): number =>
      hosts.reduce(
        (hash, { raft, pending, checking }) => hashRaft(raft, hashOf([pending, checking], hash)),
        hashOf([sorts, past], first),
      );
    const key = (hashFrom(1) >>> 11) * 2 ** 32 + (hashFrom(2) >>> 0);
    if ((this.#seen.get(key) ?? 0) >= budget) return false;
    this.#seen.set(key, budget);
    return true;
  }
}

/** Undefined if the move is another one with interchangeable servers in a different order. */
function partsAfter(before: Parts, move: Move): Parts | undefined {
  const now = before.map((_, at) => partIn(move, at + 1));
  const isFirst = now.every(
    (part, at) => before[at] !== before[at - 1] || part <= (now[at - 1] ?? 0),
  );
  return isFirst ? before.map((past, at) => hashOf(now[at], past)) : undefined;
}

/** All that the move says about a server, as bits. */
function partIn({ id, stimulus, group, slow }: Move, server: number): number {
  const input = typeof stimulus === "string" ? undefined : stimulus;
  const facts = [
    server === id,
    input?.kind === "transfer" && server === input.to,
    input?.kind === "read" && server === input.from,
    input?.kind === "received" && server === input.message.from,
    input?.kind === "change-members" && input.voters.includes(server),
    group?.includes(server) === true,
    server === slow,
  ];
  return facts.reduce((bits, fact) => 2 * bits + Number(fact), 0);
}
