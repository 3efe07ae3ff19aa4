/** A plan is plain data that decides everything in a run, so it is also what a replay stores. */

import type { Pause } from "../subject.ts";

/** How much of the lab is written: A has elections, B commands, C crashes, and D snapshots. */
export type Part = "A" | "B" | "C" | "D";

/** The name of a script in `scenarios.ts`. */
export type Scenario = "minority" | "elections" | "backup" | "slow-replies" | "long-logs";

/** Each scenario's number of servers, the first part that gets it, and the test that it follows. */
export const SCENARIOS: Record<Scenario, { size: number; part: Part; test: string }> = {
  minority: { size: 3, part: "B", test: "TestFailAgree" },
  elections: { size: 7, part: "A", test: "TestManyElections" },
  backup: { size: 5, part: "B", test: "TestBackup" },
  "slow-replies": { size: 5, part: "B", test: "TestFigure8Unreliable" },
  "long-logs": { size: 3, part: "C", test: "TestFigure8Unreliable" },
};

/** The settings of a run and its moves. All faults end after the last move. */
export interface Plan {
  /** Decides the fate of each message, and the randomness of each server. */
  readonly seed: number;
  readonly part: Part;
  /** A scenario takes the place of the moves, and runs on the course's network. */
  readonly scenario?: Scenario;
  readonly size: number;
  /** The service takes a snapshot at each multiple of this index, or never if it is 0. */
  readonly snapshotEvery: number;
  /** Whether a move advances a server's clock to the next timeout, instead of waiting that long. */
  readonly hasEarlyTimeouts: boolean;
  readonly lossPercent: number;
  /** How many of the messages that meet a partition are held, instead of lost. */
  readonly heldPercent: number;
  /** The longest random delay of a message. */
  readonly jitterMs: number;
  readonly pauses: readonly Pause[];
  readonly moves: readonly Move[];
}

/** One action of the world, and the wait after it. */
export interface Move {
  /**
   * - `partition` separates the servers from all others. Without servers, it heals the network.
   * - `elect` does the same, and lets the servers time out in turn until one of them wins.
   * - `timeout` and `restart` apply to each of the servers.
   * - `start` gives one command to each leader, and `burst` gives three.
   * - `hold-requests` and `hold-replies` keep back what is sent to the servers during the wait.
   * - `release` delivers the held messages, and `reverse` does so with the newest first.
   */
  readonly kind: (typeof KINDS)[number];
  readonly servers: readonly number[];
  /** Whether `servers` count from the newest leader, which isn't known when a plan is drawn. */
  readonly isRelative?: boolean | undefined;
  readonly waitMs: number;
  /** The next event of this kind ends the wait early. */
  readonly until?: (typeof AWAITED)[number] | undefined;
}

const KINDS = [
  "partition",
  "elect",
  "timeout",
  "restart",
  "start",
  "burst",
  "hold-requests",
  "hold-replies",
  "release",
  "reverse",
  "wait",
] as const;
const AWAITED = ["apply", "reply", "restore", "pause"] as const;
const WAIT_MS_MAX = 60_000;

/** Whether a value from a replay file can be played. */
export function isPlan(value: unknown): value is Plan {
  const plan = fieldsOf<Plan>(value);
  const { size } = plan;
  const scenario = Object.entries(SCENARIOS).find(([name]) => name === plan.scenario)?.[1];
  return (
    typeof size === "number" &&
    (plan.scenario === undefined ? size === 3 || size === 5 : size === scenario?.size) &&
    Number.isSafeInteger(plan.seed) &&
    ["A", "B", "C", "D"].some((part) => part === plan.part) &&
    typeof plan.hasEarlyTimeouts === "boolean" &&
    isCount(plan.snapshotEvery) &&
    isCount(plan.lossPercent, 100) &&
    isCount(plan.heldPercent, 100) &&
    isCount(plan.jitterMs, WAIT_MS_MAX) &&
    isListOf(plan.pauses, isPause) &&
    isListOf(plan.moves, (move) => isMove(move, size))
  );
}

function isMove(value: unknown, size: number): boolean {
  const { kind, servers, waitMs, until } = fieldsOf<Move>(value);
  return (
    KINDS.some((known) => known === kind) &&
    isListOf(servers, (id) => isCount(id, size - 1)) &&
    isCount(waitMs, WAIT_MS_MAX) &&
    (until === undefined || AWAITED.some((known) => known === until))
  );
}

function isPause(value: unknown): boolean {
  const { place, longestMs, only = [] } = fieldsOf<Pause>(value);
  return (
    isCount(place) && isCount(longestMs, WAIT_MS_MAX) && longestMs !== 0 && isListOf(only, isCount)
  );
}

function fieldsOf<T>(value: unknown): Partial<Record<keyof T, unknown>> {
  return typeof value === "object" && value !== null ? value : {};
}

function isCount(value: unknown, max = 2 ** 31 - 1): boolean {
  return typeof value === "number" && Number.isInteger(value) && value >= 0 && value <= max;
}

function isListOf(value: unknown, isItem: (item: unknown) => boolean): boolean {
  return Array.isArray(value) && value.every((item) => isItem(item));
}
