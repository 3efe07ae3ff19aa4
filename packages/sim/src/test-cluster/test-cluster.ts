/** `testCluster`: the production code of one member, in memory and with a clock to move. */

import type {
  CloseOptions,
  Cluster,
  ClusterStatus,
  Input,
  Machine,
  NoCalls,
  Output,
} from "@holdfast/cluster";
import {
  ClusterHandle,
  type ClusterHandleOptions,
  checkNames,
  knownArguments,
  type MachineEvent,
  type QueriesOf,
} from "@holdfast/cluster";
import { createMember, type MemberHost, troubleIn } from "@holdfast/member";
import { ConfigError, makeConfig, membersOf } from "@holdfast/raft";
import { type Clock, openReplica, type ReplicaOptions } from "@holdfast/replica";
import { Random, SimDisk } from "@holdfast/virtual";
import { contexts, createController, tracingChannel } from "./host-controller.ts";
import { ManualClock } from "./manual-clock.ts";
import { TestProcess } from "./test-process.ts";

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
/** Log time needs a step in each election timeout (log-time-3), so it is a long one. */
const ELECTION_TIMEOUT_MS = 3_600_000;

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
  const clock = new ManualClock();
  const random = new Random(1);
  const warnings: string[] = [];
  const observe = ({ text }: MachineEvent): void => void warnings.push(`The member ${text}`);
  const handles = new Set<TestHandle<S, C, Q>>();
  const date = (): number => firstDate + clock.now();
  const onFailure = (error: Error): void => {
    for (const handle of handles) handle.fail(error);
  };
  const host: MemberHost = {
    clock,
    date,
    random: () => random.word(),
    openReplica: (own) =>
      openReplica({ ...inMemory(clock, random.fork("replica")), ...own, onFailure }),
  };
  const port = await contexts.detach(() =>
    createMember(host, { declared, observe, checksScans: true }),
  );
  const drawLeaseId = (): bigint => (BigInt(random.word()) << 30n) + BigInt(random.word()) + 1n;
  const platform = {
    clock,
    date,
    createController,
    drawLeaseId,
    observe,
    tracingChannel,
    contexts,
    holder: "process 1",
    whenSettled: (run: () => void) => clock.whenSettled(run),
  };
  const status = (): ClusterStatus => ({ trouble: troubleIn(port.health.conditions()) });
  let processes = 1;

  const connect = (): TestClient<C, Q> => {
    const own = new TestProcess(clock, port, observe);
    const client = new TestHandle<S, C, Q>(clock, own, {
      port: own.port,
      platform: { ...platform, ...own.platform, holder: `process ${++processes}` },
      machine: declared,
      close: async () => {
        own.close();
        handles.delete(client);
      },
    });
    handles.add(client);
    return Object.assign(client, {
      status: () => ({ trouble: own.trouble ?? status().trouble }),
      kill: () => {
        own.kill();
        handles.delete(client);
      },
    });
  };
  const close = async (): Promise<void> => {
    handles.delete(member);
    await Promise.all(Array.from(handles, (client) => client.close()));
    await port.close();
    await port.replica.close();
  };
  const member = new TestHandle(clock, undefined, { port, platform, machine: declared, close });
  handles.add(member);
  // The member elects itself.
  await clock.advance(0);

  const peeks = Object.keys(declared?.queries ?? {}).map((name) => [
    name,
    (...args: unknown[]) => port.machine.peek(name, knownArguments(`peek.${name}`, args, 1)[0]),
  ]);
  const advance = async (ms: number): Promise<void> => {
    checkCount("ms", typeof ms === "number" && ms >= 0 ? Math.ceil(ms) : ms);
    await clock.advance(ms);
  };
  const peek = Object.fromEntries(peeks);
  return Object.assign(member, { status, peek, warnings, now: date, advance, connect });
}

class TestHandle<S, C extends object, Q extends object> extends ClusterHandle<S, C, Q> {
  readonly #clock: ManualClock;
  /** Undefined for the member. */
  readonly #process: TestProcess | undefined;

  constructor(
    clock: ManualClock,
    own: TestProcess | undefined,
    options: ClusterHandleOptions<S, C, Q>,
  ) {
    super(options);
    this.#clock = clock;
    this.#process = own;
  }

  /** Time passes while it waits, because a task that never ends must not make a test hang. */
  override async close(options?: CloseOptions): Promise<void> {
    const killed = this.#process === undefined ? [] : [this.#process.killed];
    await this.#clock.during(Promise.race([...killed, super.close(options)]));
  }
}

/** A cluster of one, whose disk takes no time. */
function inMemory(clock: Clock, random: Random): Omit<ReplicaOptions<unknown>, "machine"> {
  return {
    config: makeConfig({
      id: 1,
      members: membersOf([1]),
      electionTimeoutMs: ELECTION_TIMEOUT_MS,
      electionTimeoutMaxMs: 2 * ELECTION_TIMEOUT_MS,
    }),
    disk: new SimDisk({ random: () => random.fraction(), clock }),
    network: { start: () => {}, send: () => false, close: async () => {} },
    clock,
    random: () => random.word(),
    preallocate: false,
    // This disk doesn't rot, and a check each minute would slow down `advance`.
    scrubEveryMs: 0,
    // A call that is refused would wait for time to pass.
    proposalsMax: Number.MAX_SAFE_INTEGER,
  };
}

function checkCount(field: string, value: number): void {
  if (Number.isSafeInteger(value) && value >= 0) return;
  throw new ConfigError(field, `must be a whole number, 0 or more, got ${String(value)}`);
}
