/** `testCluster`: the production code of one member, in memory and with a clock to move. */

import type {
  AnyMachine,
  Cluster,
  Input,
  Machine,
  NoCalls,
  Output,
  QueriesOf,
} from "@holdfast/library";
import { checkMachine, checkNames, knownArguments } from "@holdfast/library";
import { ConfigError } from "@holdfast/raft";
import type { CallFailure, RepeatableCall, WriteCall } from "./planned-failures.ts";
import type { TestMember } from "./test-member.ts";
import { TestWorld } from "./test-world.ts";

/** The options of {@link testCluster}. */
export interface TestClusterOptions<S, C, Q> {
  /** The state machine, from `machine`. Default: none, for locks, maps and so on. */
  readonly machine?: Machine<S, C, Q> | undefined;
  /** The date at the start, in ms since 1970. Default: 2030-01-01, 00:00 UTC. */
  readonly date?: number | undefined;
}

/** A cluster in memory. Its time stands still, except in `advance`. */
export interface TestCluster<C = NoCalls, Q = QueriesOf<C>> extends Cluster<C, Q> {
  /** Answers a query at once, as on a member. */
  readonly peek: { readonly [Name in keyof Q]: (...input: Input<Q[Name]>) => Output<Q[Name]> };
  /** What a member would have logged about the machine, such as a timer whose command threw. */
  readonly warnings: readonly string[];
  /** The date in the cluster, in ms since 1970. */
  now(): number;
  /** Lets time pass. Resolves when all that is due by then has happened. */
  advance(ms: number): Promise<void>;
  /** The handle of another process. It is closed with the cluster. */
  connect(): TestClient<C, Q>;
  /**
   * Closes the member, and opens it again from what it has stored. That takes no time. All handles
   * keep working, with their locks, watches and schedules. Rejects if the member can't start.
   * Like `close`, it also runs the commands again, and rejects if one has another effect.
   */
  restart(): Promise<void>;
  /**
   * Restarts the member with another machine, which runs its `upgrade` unless its activation is
   * manual. Resolves with this cluster, which then has the calls of that machine. Handles from an
   * earlier `connect` remain clients of the old version. Rejects with `Refused` if `upgrade` fails,
   * and with the member's error if it can't start. The old version then keeps running.
   *
   * @example
   * ```ts
   * const upgraded = await cluster.rollOut(counterV2);
   * ```
   */
  rollOut<S extends object, NewC extends object, NewQ extends object>(
    machine: Machine<S, NewC, NewQ>,
  ): Promise<TestCluster<NewC, NewQ>>;
  /**
   * Makes the next use of this call fail, whichever handle makes it. Repeat it to make several uses
   * fail. The `outcome()` of an `Unknown` ends as it would in production. Throws `ConfigError`.
   *
   * @example
   * ```ts
   * cluster.failNext("do.add", "unknown-done");
   * ```
   */
  failNext(call: WriteCall<Cluster<C, Q>["do"]>, failure: CallFailure): void;
  failNext(call: RepeatableCall<Q>, failure: "not-done"): void;
}

/** Another process that uses a {@link TestCluster}. */
export interface TestClient<C = NoCalls, Q = QueriesOf<C>> extends Cluster<C, Q> {
  /**
   * Like `kill -9`: its leases are neither released nor renewed, its calls never end, and it adds
   * nothing to `warnings`.
   */
  kill(): void;
}

const DATE = 1_893_456_000_000;

/**
 * Opens a cluster for unit tests, without files, sockets or real timers. Calls resolve by
 * themselves, and take no time. Rejects with `ConfigError` if an option can't be used.
 */
export async function testCluster<
  S extends object,
  C extends object = NoCalls,
  Q extends object = NoCalls,
>(options: TestClusterOptions<S, C, Q> = {}): Promise<TestCluster<C, Q>> {
  checkNames(options, ["machine", "date"]);
  const { machine: declared, date: firstDate = DATE } = options;
  checkCount("date", firstDate);
  const world = new TestWorld(firstDate);
  const { clock, member, failures, warnings, date } = world;
  await member.start(declared);
  const handle = world.open(declared, () => world.close());

  const advance = async (ms: number): Promise<void> => {
    checkCount("ms", typeof ms === "number" && ms >= 0 ? Math.ceil(ms) : ms);
    await clock.advance(ms);
  };
  const restart = async (extra?: unknown): Promise<void> => {
    if (extra !== undefined) {
      throw new ConfigError("restart", "takes no argument: pass a new machine to rollOut");
    }
    await member.restart();
  };
  const rollOut = async (next: AnyMachine): Promise<unknown> => {
    checkMachine(next);
    await member.restart(next);
    // A handle has one machine, so another handle makes the calls of the new one.
    const calls = world.open(next, async () => {});
    const { ask, watch } = calls;
    const peek = peeksOf(member);
    return Object.assign(handle, { do: calls.do, ask, watch, with: calls.with.bind(calls), peek });
  };
  const cluster = Object.assign(handle, {
    ...{ warnings, now: date, advance, restart, rollOut, peek: peeksOf(member) },
    status: () => world.status(),
    connect: () => world.connect(),
    failNext: (call: string, failure: CallFailure) => failures.add(call, failure, member.declared),
  });
  // The names of the calls are those of the machine.
  return cluster as unknown as TestCluster<C, Q>;
}

function peeksOf(member: TestMember): object {
  const peeks = Object.keys(member.declared?.queries ?? {}).map((name) => [
    name,
    (...args: unknown[]) =>
      member.current.machine.peek(name, knownArguments(`peek.${name}`, args, 1)[0]),
  ]);
  return Object.fromEntries(peeks);
}

function checkCount(field: string, value: number): void {
  if (Number.isSafeInteger(value) && value >= 0) return;
  throw new ConfigError(field, `must be a whole number, 0 or more, got ${String(value)}`);
}
