/**
 * Draws plans. Independent random faults find little, because Raft repairs each one before the next
 * comes. So a plan is a series of short reigns: a server wins with a bare majority, few servers
 * hear it, and it is replaced before its work is done. Some episodes tie several reigns together.
 *
 * All moves here are relative, so server 0 is the newest leader at the time of the move.
 */

import { Random } from "@holdfast/virtual";
import type { Pause, Subject } from "../subject.ts";
import type { Move, Part, Plan } from "../world/plan.ts";

const MOVES_PER_PLAN = 45;
const MOVES_PER_ENDING = 8;
/** The lab allows ten heartbeats a second, and many solutions send entries only with those. */
const HEARTBEAT_MS = 160;

/** The plan of a seed, with only what this part of the lab has to handle. */
export function drawPlan(subject: Subject, seed: number, part: Part): Plan {
  const random = new Random(seed).fork("plan");
  const size = pick(random, [3, 3, 3, 5]);
  const interval = pick(random, [0, 0, 1, 2, 3, 5]);
  const plan: Plan = {
    seed,
    part,
    size,
    snapshotEvery: part === "D" && subject.traits.hasSnapshots ? interval : 0,
    hasEarlyTimeouts: true,
    lossPercent: pick(random, [0, 0, 0, 10]),
    heldPercent: pick(random, [0, 30, 100]),
    jitterMs: pick(random, [0, 0, 25]),
    pauses: drawPauses(subject, random.fork("pauses")),
    moves: [],
  };
  if (plan.snapshotEvery === 0 || random.chance(2, 3)) {
    return { ...plan, moves: new Script(random, plan).write() };
  }
  // Most real bugs are races between snapshots and `applyCh`, so these get plans of their own.
  const pauses = pausesAt(
    subject,
    random.fork("sends"),
    pick(random, [20, 20, 100]),
    pick(random, [0, 5]),
  );
  const quiet = { ...plan, size: 3, lossPercent: 0, heldPercent: 0, jitterMs: 0, pauses };
  return { ...quiet, moves: new Script(random, quiet).writeBacklogs() };
}

/** Adds a few reigns to a plan. Each number gives other ones. */
export function withEnding(plan: Plan, number: number): Plan {
  const script = new Script(new Random(plan.seed).fork(number), plan);
  return { ...plan, moves: [...plan.moves, ...script.writeEnding()] };
}

/** The same moves with other timing, for a failure that an edit may only have shifted. */
export function nearbyPlan(plan: Plan, number: number): Plan {
  const random = new Random(plan.seed).fork("nearby").fork(number);
  // An edit that adds or removes a lock renumbers the places after it.
  const shift = pick(random, [0, 0, random.below(9) - 4]);
  const pauses = plan.pauses.map(({ place, longestMs }) => ({
    place: Math.max(0, place + shift),
    longestMs,
  }));
  const moves = plan.moves.map((move) => ({
    ...move,
    waitMs: random.chance(1, 4) ? random.below(2 * move.waitMs + 4) : move.waitMs,
  }));
  return { ...plan, seed: random.word(), pauses, moves };
}

function drawPauses(subject: Subject, random: Random): Pause[] {
  if (random.chance(1, 2)) return [];
  const longestMs = pick(random, [3, 20, 100, 300]);
  // Long pauses at many locks would prevent all elections.
  return pausesAt(subject, random, longestMs, longestMs > 20 ? 4 : pick(random, [10, 30]));
}

function pausesAt(
  { places }: Subject,
  random: Random,
  longestMs: number,
  lockPercent: number,
): Pause[] {
  return places.flatMap(({ kind }, place) => {
    const percent = kind === "send" || kind === "service" ? 60 : lockPercent;
    return random.chance(percent, 100) ? [{ place, longestMs }] : [];
  });
}

function pick<const T>(random: Random, items: readonly T[]): T {
  return items[random.below(items.length)] as T;
}

class Script {
  readonly #moves: Move[] = [];
  readonly #random: Random;
  readonly #size: number;
  readonly #part: Part;
  /** How many other servers a majority needs. */
  readonly #half: number;
  /** Each plan has its own mix of faults, as one kind of fault can hide the effects of another. */
  readonly #percent: Readonly<Record<"restart" | "hold" | "release" | "minority", number>>;

  constructor(random: Random, { size, part }: Plan) {
    this.#random = random;
    this.#size = size;
    this.#part = part;
    this.#half = size >> 1;
    this.#percent = {
      restart: pick(random, [0, 20, 50]),
      hold: pick(random, [0, 15, 40]),
      release: pick(random, [10, 40]),
      minority: pick(random, [20, 60]),
    };
  }

  write(): Move[] {
    const episodes = [this.#rivals, this.#duel, this.#lateVotes, this.#comeback, this.#straggler];
    while (this.#moves.length < MOVES_PER_PLAN) {
      if (this.#random.chance(3, 5)) this.#reign();
      else pick(this.#random, episodes).call(this);
    }
    return this.#moves;
  }

  writeBacklogs(): Move[] {
    while (this.#moves.length < MOVES_PER_PLAN) this.#backlog();
    return this.#moves;
  }

  writeEnding(): Move[] {
    while (this.#moves.length < MOVES_PER_ENDING) this.#reign();
    return this.#moves;
  }

  #reign(): void {
    const random = this.#random;
    const [candidate = 1] = this.#others(1);
    const voters = this.#others(random.chance(3, 4) ? this.#half : this.#size, candidate);
    this.#add("elect", [candidate, ...voters]);
    for (let phases = pick(random, [1, 1, 1, 2, 4]); phases > 0; phases--) {
      if (random.chance(this.#percent.minority, 100)) this.#workInMinority();
      else this.#workInMajority();
      if (random.chance(this.#percent.release, 100)) this.#release();
      if (random.chance(this.#percent.restart, 100))
        this.#add("restart", [random.below(this.#size)]);
    }
  }

  #workInMinority(): void {
    const random = this.#random;
    this.#add("partition", [0, ...this.#others(random.below(this.#half))]);
    this.#add(pick(random, ["start", "start", "burst"]), [], pick(random, [3, 3, HEARTBEAT_MS]));
  }

  #workInMajority(): void {
    const random = this.#random;
    const followers = this.#others(pick(random, [this.#half, this.#half, this.#size]));
    if (random.chance(3, 5)) this.#add("partition", [0, ...followers]);
    if (random.chance(this.#percent.hold, 100)) {
      this.#add("start");
      this.#hold(followers.slice(0, 1));
    }
    const waitMs = pick(random, [10, HEARTBEAT_MS, 2 * HEARTBEAT_MS]);
    const until = pick(random, ["apply", "apply", "reply", "restore", "pause", undefined]);
    this.#add(pick(random, ["wait", "start", "start", "burst"]), [], waitMs, until);
  }

  /** Two candidates ask the same voters in the same term. */
  #rivals(): void {
    this.#settle();
    this.#elect(1);
    if (this.#random.chance(1, 3)) this.#add("wait", [], 5);
    else this.#add("restart", this.#votersOf(1, 1));
    this.#elect(2, 1);
  }

  /** Two servers lead in turn, at first without being heard, so their logs diverge (Fig. 8). */
  #duel(): void {
    this.#settle();
    let leader = 0;
    for (const [turn, candidate] of [1, 2, 1, 2].entries()) {
      this.#elect(candidate, leader);
      leader = candidate;
      if (turn < 2) this.#workInMinority();
      else this.#add(turn === 2 ? "wait" : "start", [], 3 * HEARTBEAT_MS, "apply");
    }
  }

  /** The votes for a candidate arrive during its next election. */
  #lateVotes(): void {
    this.#settle();
    this.#add("timeout", [1]);
    this.#add("hold-replies", [1], 30);
    this.#add("partition", [1]);
    this.#add("timeout", [1]);
    this.#release();
  }

  /** A leader loses entries, leads again, and only then gets the replies of its first reign. */
  #comeback(): void {
    this.#add("elect", [1, ...this.#others(this.#size, 1)], 10);
    this.#add("partition", this.#half === 1 ? [] : [0, this.#size - 1]);
    this.#add("burst");
    this.#add("hold-replies", [0], HEARTBEAT_MS);
    this.#add("elect", [1, 2, 3].slice(0, this.#half + 1));
    this.#add("partition");
    this.#add("start", [], HEARTBEAT_MS);
    this.#add("elect", [this.#size - 1, ...this.#others(this.#size, this.#size - 1)], 10);
    this.#workInMinority();
    this.#release();
  }

  /** A follower misses entries, and catches up while older messages are still in flight. */
  #straggler(): void {
    const random = this.#random;
    this.#add("elect", [1, ...this.#others(this.#size, 1)]);
    this.#add("burst", [], pick(random, [0, HEARTBEAT_MS]), "apply");
    this.#add("partition", [1]);
    this.#add("burst", [], pick(random, [10, HEARTBEAT_MS]));
    this.#add("partition");
    this.#hold([1]);
    this.#add("start", [], 2 * HEARTBEAT_MS, pick(random, ["restore", undefined]));
    this.#add("partition", [0, 1, 2].slice(0, this.#half + 1));
    this.#add("start", [], HEARTBEAT_MS, "apply");
    this.#release();
  }

  /** A follower learns of a commit, and gets a newer snapshot while it is still applying. */
  #backlog(): void {
    // The follower must not time out meanwhile, and how soon the leader sends isn't known.
    const someMs = (): number => pick(this.#random, [10, 60, 110]);
    this.#add("elect", [1, ...this.#others(this.#size, 1)], 10);
    this.#add(pick(this.#random, ["start", "burst"]), [], 2 * HEARTBEAT_MS, "apply");
    this.#add("hold-requests", [1], someMs());
    this.#add("partition", [1]);
    this.#add("burst", [], someMs());
    this.#add("partition");
    this.#add("hold-requests", [1], 110);
    this.#add(pick(this.#random, ["release", "release", "reverse"]), [], 4);
    this.#add("start", [], HEARTBEAT_MS);
  }

  /** Lets all servers reach the same term and log, so that any of them can win. */
  #settle(): void {
    if (this.#moves.length > 0) this.#add("partition", [], 2 * HEARTBEAT_MS);
  }

  /** Elects server 1 or 2 without the other. The ids count from the episode's first leader. */
  #elect(candidate: number, leader = 0): void {
    this.#add("elect", [candidate - leader, ...this.#votersOf(candidate, leader)]);
  }

  #votersOf(candidate: number, leader: number): number[] {
    return [0, candidate + 2].slice(0, this.#half).map((id) => id - leader);
  }

  #hold(followers: readonly number[]): void {
    const waitMs = pick(this.#random, [6, HEARTBEAT_MS]);
    if (this.#random.chance(1, 2)) this.#add("hold-replies", [0], waitMs);
    else this.#add("hold-requests", followers, waitMs);
  }

  #release(): void {
    this.#add(pick(this.#random, ["release", "reverse"]), [], pick(this.#random, [1, 8]));
  }

  /** Up to `count` random servers. */
  #others(count: number, except = 0): number[] {
    const ids: number[] = [];
    for (let id = 0; id < this.#size; id++) {
      if (id !== except) ids.splice(this.#random.below(ids.length + 1), 0, id);
    }
    return ids.slice(0, count);
  }

  #add(wanted: Move["kind"], ids: readonly number[] = [], waitMs = 0, until?: Move["until"]): void {
    const kind = this.#part < (FIRST_PART[wanted] ?? "A") ? "wait" : wanted;
    const servers = ids.map((id) => (id + this.#size) % this.#size);
    this.#moves.push({ kind, servers, isRelative: true, waitMs, until });
  }
}

const FIRST_PART: Partial<Record<Move["kind"], Part>> = { start: "B", burst: "B", restart: "C" };
