/**
 * Random schedules for a small cluster, each from one seed: lost, duplicate and reordered messages,
 * slow disks, crashes and partitions.
 */

import assert from "node:assert/strict";
import type { Input, NodeId } from "@holdfast/raft";
import { deadlineOf, membersText, receiversOf, seedWord } from "@holdfast/raft";
import { Cluster, linkOf, type Member } from "./cluster.ts";
import { bytesOf, type Overrides, type Past } from "./kit.ts";

/** Draws a number in `0 .. below - 1`. */
export type Dice = (below: number) => number;

export function makeDice(seed: number): Dice {
  let random = seedWord(seed, 77);
  return (below) => {
    random = seedWord(random, 5);
    return random % below;
  };
}

/** Every seed draws its own mix of options: different mixes find different bugs. */
function drawConfig(draw: Dice): Overrides {
  const pick = <T>(values: readonly T[]): T => values[draw(values.length)] as T;
  return {
    electionTimeoutMs: 100,
    electionTimeoutMaxMs: pick([110, 200]),
    heartbeatMs: pick([20, 40]),
    retransmitMs: pick([20, 60]),
    coalesceMs: pick([0, 0, 5]),
    commitIndexDelayMs: pick([0, 5, 50]),
    preVote: pick([true, true, false]),
    checkQuorum: pick([true, true, false]),
    noop: pick([true, false]),
    messageBytesMax: pick([1, 60, 1000]),
    windowMessages: pick([1, 2, 8]),
    windowBytes: pick([1, 100, 10_000]),
    trailingEntries: pick([0, 3, 100]),
  };
}

/** How likely each fault is, in percent. */
interface Faults {
  readonly loss: number;
  readonly duplicate: number;
  readonly crash: number;
  readonly compact: number;
  readonly slowDisk: number;
  readonly partition: number;
}

function drawFaults(draw: Dice): Faults {
  return {
    loss: [0, 5, 20, 40][draw(4)] as number,
    duplicate: [0, 10, 40][draw(3)] as number,
    crash: [0, 0, 3, 12][draw(4)] as number,
    compact: [0, 5, 30][draw(3)] as number,
    slowDisk: [0, 50, 90][draw(3)] as number,
    partition: [0, 2, 5][draw(3)] as number,
  };
}

const CHANGING_SERVERS = 5;

/** One random schedule. The seed determines all of it. */
export class Run {
  readonly cluster: Cluster;
  readonly draw: Dice;
  readonly #faults: Faults;
  /** Whether members come and go, out of five servers. */
  readonly #isChanging: boolean;
  #proposals = 0;
  /** Requests for other members that a leader has taken. */
  changes = 0;

  constructor(seed: number, { isChanging = false } = {}) {
    const draw = makeDice(seed);
    const voters = [1, 2, 3, 3, 5][draw(5)] as number;
    const config = drawConfig(draw);
    const servers = isChanging ? CHANGING_SERVERS : voters;
    this.cluster = new Cluster(Array<Past>(servers).fill({ seed, config, voters }));
    this.#faults = drawFaults(draw);
    this.#isChanging = isChanging;
    this.draw = makeDice(seed);
  }

  /** One random thing happens. */
  turn(): void {
    const { cluster, draw } = this;
    cluster.now += draw(4);
    const dice = draw(100);
    if (dice < 55) this.#network();
    else if (dice < 75) this.#disk();
    else if (dice < 85) this.#propose();
    else if (this.#isChanging && dice < 88) this.#change();
    else this.#fault();
    for (const server of cluster.servers) {
      cluster.tick(server);
      if (server.isUp && draw(3) > 0) this.#flush(server);
    }
  }

  /** Also checks that a tick at the deadline moves it. Otherwise, a driver's timer would spin. */
  #flush(server: Member): void {
    const { cluster } = this;
    cluster.flush(server);
    if (deadlineOf(server.raft) > cluster.now) return;
    cluster.tick(server);
    cluster.flush(server);
    assert.ok(deadlineOf(server.raft) > cluster.now, `server ${server.id} spins`);
  }

  #network(): void {
    const { cluster, draw } = this;
    const { wire, cut } = cluster;
    if (wire.length === 0) return;
    const [message] = wire.splice(draw(Math.min(wire.length, 6)), 1);
    if (message === undefined) return;
    if (draw(100) < this.#faults.duplicate) wire.push(message);
    if (cut.has(linkOf(message)) || draw(100) < this.#faults.loss) {
      const sender = cluster.server(message.from);
      if (sender.isUp && draw(3) === 0) sender.step({ kind: "unreachable", peer: message.to });
    } else cluster.deliver(message);
  }

  #disk(): void {
    for (const server of this.cluster.servers) {
      if (server.isUp && this.draw(100) >= this.#faults.slowDisk) {
        this.cluster.completeWrite(server);
      }
    }
  }

  #propose(): void {
    for (const id of this.cluster.leaders()) {
      const commands = Array.from({ length: 1 + this.draw(3) }, () =>
        bytesOf(String(++this.#proposals)),
      );
      this.cluster.server(id).step({ kind: "propose", commands });
    }
  }

  /** Requests random members, or a transfer of leadership. */
  #change(): void {
    const { cluster, draw } = this;
    const some = (): readonly NodeId[] =>
      cluster.servers.map(({ id }) => id).filter(() => draw(2) === 0);
    for (const id of cluster.leaders()) {
      const [voters, learners] = [some(), some()];
      const input: Input =
        draw(4) === 0
          ? { kind: "transfer" }
          : { kind: "change-members", voters, learners, nodes: [] };
      if (cluster.server(id).step(input).ok) this.changes++;
    }
  }

  #fault(): void {
    const { cluster, draw } = this;
    const server = cluster.server(1 + draw(cluster.servers.length));
    const { crash, compact, partition } = this.#faults;
    if (!server.isUp) {
      if (draw(4) === 0) server.restart();
    } else if (draw(100) < crash) server.crash();
    else if (draw(100) < compact) server.compact();
    if (draw(100) < partition) this.#repartition();
  }

  /** Cuts random links, each in one direction, or restores all of them. */
  #repartition(): void {
    const { servers, cut } = this.cluster;
    cut.clear();
    if (this.draw(2) === 0) return;
    for (const a of servers) {
      for (const b of servers) if (this.draw(3) === 0) cut.add(`${a.id}>${b.id}`);
    }
  }

  /** Ends all faults. There must be a leader soon, and all servers must catch up with it. */
  heal(): void {
    const { cluster } = this;
    cluster.cut.clear();
    for (const server of cluster.servers) if (!server.isUp) server.restart();
    for (let ms = 0; ms < 4000 && !this.#isSettled(); ms++) {
      if (ms % 500 === 499 && ms > 1000) this.#propose();
      cluster.run(1);
    }
    assert.ok(this.#isSettled(), `the cluster did not settle after the faults\n${this.#report()}`);
  }

  #report(): string {
    const { servers, now } = this.cluster;
    const lines = servers.map(({ id, raft, pending }) => {
      const { role, term, log, commit, applied } = raft;
      const peers = role.kind === "leader" ? JSON.stringify(role.peers) : "";
      const extent = `${log.startIndex}..${log.lastIndex}^${log.lastTerm} durable ${log.durable}`;
      const reached = `commit ${commit} applied ${applied} pending ${pending.length}`;
      const members = membersText(log.members);
      const state = `${id} ${role.kind} term ${term} log ${extent} ${reached} members ${members}`;
      return `${state} due ${deadlineOf(raft) - now} ${peers}`;
    });
    return [`at ${now} ${JSON.stringify(servers[0]?.raft.config)}`, ...lines].join("\n");
  }

  #isSettled(): boolean {
    const [id, ...others] = this.cluster.leaders();
    if (id === undefined || others.length > 0) return false;
    const { raft, leader } = this.cluster.server(id);
    const { lastIndex: last, members } = raft.log;
    if (members.goal.length > 0 || members.outgoing.length > 0) return false;
    const receivers = receiversOf(members).map((member) => this.cluster.server(member));
    const isCaughtUp = receivers.every((server) => server.raft.applied === last);
    return isCaughtUp && leader.uncommittedBytes === 0 && last > 0;
  }
}
