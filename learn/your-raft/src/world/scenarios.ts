/**
 * A scenario demands progress while faults go on. Raft promises that only with suitable timing
 * (§5.6), so each scenario keeps to the faults and the time limits of one of the course's tests.
 * Unlike a list of moves, a scenario reacts to the servers, so it is a fair test with any seed.
 */

import { assert } from "@holdfast/raft";
import { Random } from "@holdfast/virtual";
import type { Traits } from "../subject.ts";
import type { Cluster } from "./cluster.ts";
import { CourseNetwork } from "./course-network.ts";
import type { Scenario } from "./plan.ts";
import { type Failure, WORLD } from "./run.ts";

/** The course's tests wait this long for a leader, for an agreement, and for a single command. */
const LIMIT = { leaderMs: 5000, agreementMs: 10_000, commandMs: 2000 };
const POLL_MS = 20;
/** The course's test of backing up lets the logs differ by multiples of this many entries. */
const BACKLOG = 50;
/** The course's unreliable test starts 1,000 commands, so its logs can differ by more than this. */
const LONG_BACKLOG = 120;

/** Plays a scenario, and returns the first demand that the servers don't meet. */
export function playScenario(
  cluster: Cluster,
  name: Scenario,
  traits: Traits,
): Failure | undefined {
  const tester = new Tester(cluster);
  SCRIPTS[name](tester, traits);
  return tester.stall;
}

const SCRIPTS: Record<Scenario, (tester: Tester, traits: Traits) => void> = {
  minority,
  elections,
  backup,
  "slow-replies": slowReplies,
  "long-logs": longLogs,
};

/** First a follower is away, and then the leader. */
function minority(tester: Tester, { alwaysRetries = false }: Traits): void {
  tester.demandAgreement();
  tester.cutOff(tester.others([tester.demandLeader()]).slice(0, 1));
  for (const pauseMs of [0, 1000, 0, 0]) {
    tester.demandAgreement({ mayRetry: alwaysRetries });
    tester.sleep(pauseMs);
  }
  tester.cutOff([]);
  tester.demandAgreement();
  tester.cutOff([tester.demandLeader()]);
  tester.demandAgreement();
}

/** Up to three random servers are away at a time. */
function elections(tester: Tester): void {
  tester.demandLeader();
  for (let round = 0; round < 9; round++) {
    tester.cutOff(Array.from({ length: 3 }, () => tester.anyServer()));
    tester.demandLeader();
  }
}

/** Two leaders in turn collect entries in a minority, and later leaders replace them (§5.3). */
function backup(tester: Tester): void {
  tester.demandAgreement();
  const leader = tester.demandLeader();
  const majority = tester.others([leader]).slice(1);
  const pair = tester.others(majority);
  const diverge = (awayFirst: readonly number[], awayThen: readonly number[]): void => {
    tester.cutOff(awayFirst);
    for (let k = 0; k < BACKLOG; k++) tester.start(tester.connected);
    tester.sleep(500);
    tester.cutOff(awayThen);
    for (let k = 0; k < BACKLOG; k++) tester.demandAgreement();
  };
  diverge(majority, pair);
  const next = [...pair, ...tester.others([...pair, tester.demandLeader()]).slice(0, 1)];
  diverge(next, tester.others(next));
  tester.cutOff([]);
  tester.demandAgreement();
}

/** Leaders are cut off soon after they win. Then all servers return, but the network stays bad. */
function slowReplies(tester: Tester): void {
  const { network, random } = tester;
  network.isUnreliable = true;
  tester.demandAgreement({ copies: 1 });
  network.hasSlowReplies = true;
  for (let round = 0; round < 200 && !tester.isOver; round++) {
    // The logs stay short, because part B need not back up quickly on such a network.
    if (round % 20 === 0) tester.start();
    const { leader } = tester;
    tester.sleep(random.below(random.chance(1, 10) ? 500 : 13));
    if (leader !== undefined && random.chance(1, 2)) tester.cutOff([...network.side, leader]);
    if (tester.connected.length > network.side.length) continue;
    const returning = tester.anyServer();
    tester.cutOff(network.side.filter((id) => id !== returning));
  }
  tester.cutOff([]);
  tester.demandAgreement();
}

/**
 * A leader has to replace a long log while replies are slow. The course's test gets there through
 * dozens of leaders, which would take most of a minute to simulate, so this script uses three.
 */
function longLogs(tester: Tester): void {
  tester.demandAgreement();
  tester.cutOff([tester.demandLeader()]);
  tester.demandLeader();
  for (let count = 1; count <= LONG_BACKLOG; count++) {
    tester.start();
    if (count % 10 === 0) tester.demandAgreement();
  }
  tester.cutOff([tester.demandLeader()]);
  tester.network.isUnreliable = true;
  tester.network.hasSlowReplies = true;
  tester.awaitSuccessor();
  tester.cutOff([]);
  tester.demandAgreement();
}

/** What a scenario can do. After a stall or another failure, no method has an effect. */
class Tester {
  readonly network: CourseNetwork;
  readonly random: Random;
  stall: Failure | undefined;
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    assert(cluster.network instanceof CourseNetwork, "scenarios: wrong network");
    this.network = cluster.network;
    this.random = new Random(cluster.plan.seed).fork("scenario");
    this.#cluster = cluster;
  }

  get isOver(): boolean {
    return this.stall !== undefined || this.#cluster.isOver;
  }

  get connected(): number[] {
    return this.others(this.network.side);
  }

  /** The connected leader with the highest term. */
  get leader(): number | undefined {
    return this.#cluster.lives
      .filter(({ id, isLeader }) => isLeader && !this.network.side.includes(id))
      .sort((a, b) => b.term - a.term)[0]?.id;
  }

  others(ids: readonly number[]): number[] {
    return [...this.#cluster.lives.keys()].filter((id) => !ids.includes(id));
  }

  anyServer(): number {
    return this.random.below(this.#cluster.plan.size);
  }

  /** Disconnects these servers, and connects all others. */
  cutOff(ids: readonly number[]): void {
    const side = [...new Set(ids)].sort((a, b) => a - b);
    if (this.isOver || side.join() === this.network.side.join()) return;
    this.network.side = side;
    this.#cluster.note(WORLD, { kind: "partition", side });
  }

  sleep(ms: number): void {
    this.#cluster.wait(ms, () => this.isOver);
  }

  start(among?: readonly number[]): string[] {
    return this.isOver ? [] : this.#cluster.start(among);
  }

  /** Gives the servers time to elect another leader, but doesn't demand one. */
  awaitSuccessor(): void {
    const { leaders } = this.#cluster.judge;
    const known = leaders.length;
    this.#poll(LIMIT.leaderMs, () => leaders.length > known);
  }

  /** Returns the leader, or server 0 if the run is over. */
  demandLeader(): number {
    const since = this.#cluster.now;
    // As in the course's tests, a leader that has just returned gets time to step down.
    this.sleep(500);
    if (!this.#poll(LIMIT.leaderMs - 500, () => this.leader !== undefined))
      this.#fail(since, `no connected server leads after ${LIMIT.leaderMs / 1000} s`);
    return this.leader ?? 0;
  }

  /** Demands that a new command is applied in time, by default on all connected servers. */
  demandAgreement({ copies = this.connected.length, mayRetry = true } = {}): void {
    const cluster = this.#cluster;
    const { judge, now: since } = cluster;
    const isAgreed = (command: string): boolean => {
      const index = judge.applicationOf(command)?.index ?? Number.POSITIVE_INFINITY;
      return this.connected.filter((id) => judge.appliedBy(id) >= index).length >= copies;
    };
    while (cluster.now < since + LIMIT.agreementMs && !this.isOver) {
      const commands = this.start(this.connected);
      if (commands.length === 0) this.sleep(POLL_MS);
      else if (this.#poll(LIMIT.commandMs, () => commands.some(isAgreed))) return;
      else if (!mayRetry) break;
    }
    const who = copies === 1 ? "any server" : `${copies} servers`;
    const period = mayRetry ? `for ${LIMIT.agreementMs / 1000} s, ` : "";
    const lack = `no new command is applied on ${who} within ${LIMIT.commandMs / 1000} s of its Start`;
    this.#fail(since, period + lack);
  }

  #poll(limitMs: number, isDone: () => boolean): boolean {
    for (let ms = 0; ms < limitMs && !this.isOver && !isDone(); ms += POLL_MS) this.sleep(POLL_MS);
    return isDone();
  }

  #fail(since: number, text: string): void {
    const demand = { since, until: this.#cluster.now, servers: this.connected };
    this.stall ??= { check: "No progress", text, witnesses: [], demand };
  }
}
