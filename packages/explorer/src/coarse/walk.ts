/** A random history of coarse moves, after which the cluster must recover. */

import { deadlineOf, nextWord, receiversOf, seedWord } from "@holdfast/raft";
import { fail } from "./checks.ts";
import type { Host } from "./host.ts";
import { type Cluster, type Move, movesOf, newCluster, PROPOSAL } from "./moves.ts";
import type { Player } from "./player.ts";

const MOVES = 24;
/** An early end comes after fewer rounds than this. */
const EARLY_ROUNDS = 12;
const RECOVERY_TURNS = 40;

/** Each walk draws its cluster, a weight for each kind of move, and how often it deviates. */
export class Walk {
  readonly #player: Player;
  readonly #weights = new Map(Object.entries({ timeout: 3, "change-members": 3 }));
  #word: number;

  constructor(player: Player, seed: number) {
    this.#player = player;
    this.#word = seedWord(seed, 1);
  }

  /** Throws what {@link Player.play} throws. */
  run(): void {
    const size = 3 + this.#below(3);
    const voters = Math.min(size, 1 + this.#below(size + 1));
    const odds = 2 + this.#below(3);
    let cluster = newCluster(voters, size - voters);
    this.#player.trail.length = 0;
    for (let count = 0; count < MOVES; count++) {
      const move = this.#drawMove(cluster);
      const { ids } = cluster;
      const takesPart = (id: number): boolean => id === move.id || this.#below(2) === 0;
      const group = this.#below(2) === 0 ? ids.filter(takesPart) : undefined;
      const slow = this.#below(2 * odds) === 0 ? this.#pick(ids) : undefined;
      const rounds = this.#below(odds) === 0 ? this.#below(EARLY_ROUNDS) : undefined;
      cluster = this.#player.play(cluster, { ...move, group, slow, rounds });
      for (const host of cluster.hosts) checkTimers(host);
      this.#readFromDeposed(cluster);
    }
    this.#recover(cluster);
  }

  /**
   * Plays the reads of each deposed leader and of its followers, each on a copy. Only the servers
   * that know no later term take part, since any other would make the leader step down. Random
   * moves rarely draw such a read with such a group while the leader lasts.
   */
  #readFromDeposed(cluster: Cluster): void {
    const { hosts, past } = cluster;
    const { trail } = this.#player;
    const { length } = trail;
    for (const { id, raft } of leadersOf(cluster)) {
      if (raft.term === past.leaders.length - 1) continue;
      const group = hosts.filter((host) => host.raft.term <= raft.term).map((host) => host.id);
      const followers = hosts.filter(({ leader }) => leader === id).map((host) => host.id);
      for (const from of [undefined, ...followers]) {
        const stimulus = { kind: "read", id: past.committed.length, from } as const;
        this.#player.play(cluster, { id, stimulus, cost: 1, group });
        trail.length = length;
      }
    }
  }

  /** Draws the kind first, because some kinds have far more moves than others. */
  #drawMove(cluster: Cluster): Move {
    const moves = movesOf(cluster);
    const urn = [...new Set(moves.map(kindOf))].flatMap((kind) => {
      const weight = this.#weights.get(kind) ?? this.#below(3);
      this.#weights.set(kind, weight);
      return Array.from({ length: weight }, () => kind);
    });
    const kind = this.#pick(urn);
    return this.#pick(moves.filter((move) => kindOf(move) === kind));
  }

  /** Without further faults, a leader completes any change, and its members commit a command. */
  #recover(start: Cluster): void {
    let cluster = start;
    const play = (id: number, stimulus: Move["stimulus"]): void => {
      cluster = this.#player.play(cluster, { id, stimulus, cost: 1 });
    };
    for (let turn = 0; turn < RECOVERY_TURNS; turn++) {
      for (const { id } of leadersOf(cluster)) play(id, "heartbeat");
      const [leader, rival] = leadersOf(cluster);
      if (leader === undefined) play(1 + (turn % cluster.ids.length), "timeout");
      if (leader === undefined || rival !== undefined) continue;
      play(leader.id, PROPOSAL);
      if (leadersOf(cluster).some((one) => isSettled(cluster, one))) return;
    }
    fail("progress", `the cluster hasn't recovered after ${RECOVERY_TURNS} turns without faults`);
  }

  #below(count: number): number {
    this.#word = nextWord(this.#word);
    return (this.#word >>> 4) % count;
  }

  #pick<T>(list: readonly T[]): T {
    return list[this.#below(list.length)] as T;
  }
}

function kindOf({ stimulus }: Move): string {
  return typeof stimulus === "string" ? stimulus : stimulus.kind;
}

/** A leader's clock moves only with a tick, and a tick must leave no timer that is overdue. */
function checkTimers({ id, raft }: Host): void {
  if (raft.role.kind !== "leader" || deadlineOf(raft) >= raft.now) return;
  fail("progress", `${id} has left a timer overdue`);
}

function leadersOf({ hosts }: Cluster): readonly Host[] {
  return hosts.filter(({ raft }) => raft.role.kind === "leader");
}

function isSettled({ hosts }: Cluster, { raft: { role, log } }: Host): boolean {
  if (role.kind !== "leader" || role.transfer !== undefined) return false;
  if (log.members.outgoing.length > 0 || log.members.goal.length > 0) return false;
  return receiversOf(log.members).every((id) => hosts[id - 1]?.raft.commit === log.lastIndex);
}
