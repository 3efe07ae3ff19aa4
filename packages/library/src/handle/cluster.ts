/** What a program gets from `open` and `connect`: the same on members and clients. */

import type { Signal } from "@holdfast/replica";
import type { Lease, LeaseOptions } from "../locks/lease.ts";
import type { LeadOptions, LockOptions, OnceOptions } from "../locks/lease-options.ts";
import type { Idempotency } from "../machine/idempotency/keys.ts";
import type { Calls, Input, NoCalls, Output } from "../machine/machine.ts";
import type { SharedMap } from "../maps/shared-map.ts";
import type { ScheduledRun, ScheduleOptions } from "../schedules/schedule-options.ts";
import type { ScheduleTimes } from "../schedules/timetable.ts";
import type { Kv } from "./kv.ts";
import type { NameHolder } from "./recipes.ts";
import type { Schedules } from "./schedules.ts";

/** The queries of a machine, as streams. */
export type Streams<F> = {
  readonly [Name in keyof F]: (...input: Input<F[Name]>) => AsyncIterable<Output<F[Name]>>;
};

/** The queries of `C` if it is a machine, otherwise none. */
export type QueriesOf<C> = C extends { state(): unknown; readonly queries?: infer Q } ? Q : NoCalls;

/**
 * The commands `C`, or those of the machine `C`. While `C` is generic, the compiler takes the union
 * of all branches: the `never` lets such code see plain `Calls<C>`.
 */
type CommandCalls<C> = C extends { state(): unknown; readonly commands: infer Commands }
  ? unknown extends Commands
    ? never
    : Calls<Commands>
  : Calls<C>;

/** What `status()` returns on every handle. Members and clients add fields of their own. */
export interface ClusterStatus {
  /** Why this process can't rely on the cluster now; undefined if it can. */
  readonly trouble?: string | undefined;
}

/** What `with` takes: when a call ends, the lease that it needs, and its idempotency key. */
export interface CallOptions {
  /** Ends the wait. */
  readonly signal?: Signal | undefined;
  /**
   * How long to wait for the answer, in ms. Default 5000; up to a minute on a member that has not
   * reached a majority since its start. By default a watch waits for its first answer without
   * limit.
   */
  readonly timeoutMs?: number | undefined;
  /** The command is refused unless this lease is still held when it is carried out. */
  readonly lease?: Lease | undefined;
  /** A later call of the command with this key gets the answer of the first, and runs nothing. */
  readonly idempotency?: Idempotency | undefined;
}

/** What `close` takes. */
export interface CloseOptions {
  /**
   * How long to wait for running tasks and bodies of `lead` loops, in ms. Then their names are
   * freed. By default `close` waits 5000 ms, and a task that takes longer keeps its name.
   * With `discover`, a voter waits as long for another member to take over its vote, or for the
   * other voters to be a majority without it.
   */
  readonly graceMs?: number | undefined;
}

/** The calls of a declared machine with commands `C` and queries `Q`. */
export interface MachineCalls<C, Q> {
  /**
   * Runs a command once, however often the network fails. Resolves with a copy of what it returned.
   * Rejects with `Refused`, `NotDone` or `Unknown`.
   *
   * @example
   * ```ts
   * const total = await cluster.do.add(5);
   * ```
   */
  readonly do: CommandCalls<C>;
  /**
   * Answers a query from the newest state: it has every command that was done before the call.
   * Rejects with `Refused` or `NotDone`.
   *
   * @example
   * ```ts
   * const euros = await cluster.ask.balance("ann");
   * ```
   */
  readonly ask: Calls<Q>;
  /**
   * Yields the answer to a query, and again when it has changed. Of changes that follow each other
   * closely you may get only the last. If the answer may have changed and changed back while your
   * loop was busy, you get it again. It waits through outages, unless `with` gives its first
   * answer a time limit.
   *
   * @example
   * ```ts
   * for await (const euros of cluster.watch.balance("ann")) show(euros);
   * ```
   */
  readonly watch: Streams<Q>;
}

/**
 * A handle on the cluster: a member, a client or a test cluster. `Cluster` alone is any handle, and
 * `Cluster<typeof shop>` one with that machine. `Cluster<C, Q>` names its commands and queries.
 */
export interface Cluster<C = NoCalls, Q = QueriesOf<C>>
  extends MachineCalls<C, Q>,
    AsyncDisposable {
  /**
   * The same calls with a time limit, a signal, a lease or an idempotency key.
   *
   * @example
   * ```ts
   * await cluster.with({ timeoutMs: 500 }).do.add(5);
   * ```
   */
  with(options: CallOptions): MachineCalls<C, Q>;
  /**
   * Switches the cluster to this version of a machine with `activation: "manual"`. Older code can't
   * run afterwards. It has no effect if the version runs already, so you can repeat it after
   * `Unknown`. Rejects with `NotDone` unless all members are running and have the version, and with
   * `Refused` if `upgrade` fails or a higher version runs.
   *
   * @example
   * ```ts
   * await cluster.activate(bank.version ?? 1);
   * ```
   */
  activate(version: number, options?: Omit<CallOptions, "lease" | "idempotency">): Promise<void>;
  /**
   * Waits for `name`, holds it while `task` runs, and ends like it. `close` waits for the task.
   *
   * @example
   * ```ts
   * await cluster.lock("order:42", ({ signal }) => charge(order, { signal }));
   * ```
   */
  lock<T>(name: string, task: (lease: Lease) => T, options?: LockOptions): Promise<Awaited<T>>;
  /**
   * Waits until nobody holds `name`, in this process or another, first come, first served. Rejects
   * with `NotDone` if the cluster can't be reached, after `waitMs`, or if the signal fires before.
   *
   * @example
   * ```ts
   * const lock = await cluster.lock("order:42", { waitMs: 2000 });
   * await charge(order, { signal: lock.signal }).finally(() => lock.release());
   * ```
   */
  lock(name: string, options?: LockOptions): Promise<Lease>;
  /**
   * Takes `name` if it is free. Otherwise it resolves with undefined, and doesn't queue.
   *
   * @example
   * ```ts
   * const lock = await cluster.tryLock("backup");
   * if (lock !== undefined) await backup().finally(() => lock.release());
   * ```
   */
  tryLock(name: string, options?: LeaseOptions): Promise<Lease | undefined>;
  /**
   * Like `lock`, for up to `permits` holders at a time. If callers disagree, the lowest number
   * among the holders counts; that of `lock` is 1.
   *
   * @example
   * ```ts
   * const permit = await cluster.semaphore("payment-provider", 3);
   * await charge(order, { signal: permit.signal }).finally(() => permit.release());
   * ```
   */
  semaphore(name: string, permits: number, options?: LockOptions): Promise<Lease>;
  /**
   * Who holds `name`, by `lock`, `lead` or `once`; of a semaphore, its oldest holder. Undefined if
   * it is free. Rejects with `NotDone`.
   *
   * @example
   * ```ts
   * const leader = await cluster.holder("invoice-poller");
   * console.log(leader?.holder ?? "nobody");
   * ```
   */
  holder(name: string): Promise<NameHolder | undefined>;
  /**
   * Runs `task` whenever this process leads `name`; a term lasts until its task ends. Resolves when
   * the signal fires, and on `close`. After a lost term or an outage it queues again, whatever the
   * task has thrown. It logs any other error of the task, and queues again after a pause, which
   * `retryMs` sets.
   *
   * @example
   * ```ts
   * await cluster.lead("invoice-poller", ({ signal }) => poll({ signal }));
   * ```
   */
  lead(name: string, task: (term: Lease) => unknown, options?: LeadOptions): Promise<void>;
  /**
   * Yields a lease for each time that this process leads. The next one comes only when the body of
   * the loop has ended. Leaving the loop resigns. It ends when the signal fires, and on `close`.
   *
   * @example
   * ```ts
   * import { setTimeout as sleep } from "node:timers/promises";
   *
   * for await (const { signal } of cluster.lead("invoice-poller")) {
   *   // An error that leaves the loop would end it, and with it the program.
   *   await poll({ signal }).catch(console.error);
   *   await sleep(1000);
   * }
   * ```
   */
  lead(name: string, options?: LeaseOptions): AsyncIterable<Lease>;
  /**
   * Runs `task` unless any process has ever done so, or within `rememberMs`. Resolves with true if
   * it ran here, with false if it was done elsewhere. If it throws or its process dies, the next
   * caller runs it. The same holds if it has read its signal and returns after that has fired,
   * unless its own process has blocked. The call then rejects with `LeaseEnded`, as it does if
   * another process may have started the task before it returned.
   *
   * @example
   * ```ts
   * await cluster.once("backup 2026-05-01", ({ signal }) => backup({ signal }));
   * ```
   */
  once(name: string, task: (lease: Lease) => unknown, options?: OnceOptions): Promise<boolean>;
  /**
   * Runs `task` at the given times, each in one of the processes that make this call, until
   * `close`. A due time whose success is stored never runs again. Errors of the task are logged,
   * and it is tried again. Throws `ConfigError` if an argument can't be used.
   *
   * @example
   * ```ts
   * cluster.schedule("backup", { everyMs: 3_600_000 }, ({ signal }) => backup({ signal }));
   * ```
   */
  schedule(
    name: string,
    times: ScheduleTimes,
    task: (run: ScheduledRun) => unknown,
    options?: ScheduleOptions,
  ): void;
  /** Lists, starts, removes and repairs the schedules of all processes. */
  readonly schedules: Schedules;
  /**
   * Opens a map that all processes share. Reading it costs nothing.
   *
   * @example
   * ```ts
   * const flags = await cluster.map<string>("flags");
   * if (flags.get("new-checkout") === "on") showNewCheckout();
   * ```
   */
  map<V>(name: string): Promise<SharedMap<V>>;
  /** The store below locks, leaders, jobs and maps: keys and values like those of etcd. */
  readonly kv: Kv;
  /**
   * Plain data about this process and the cluster, without a call to another process.
   *
   * @example
   * ```ts
   * const isReady = cluster.status().trouble === undefined;
   * ```
   */
  status(): ClusterStatus;
  /**
   * Fires the signals of all leases and ends all loops. Waits up to `graceMs` for tasks and bodies
   * of `lead` loops, and logs those that still work. Then it frees the names, waits for pending
   * calls, and closes. A task that awaits it waits for itself: there, leave out the `await`.
   *
   * @example
   * ```ts
   * process.once("SIGTERM", () => cluster.close({ graceMs: 20_000 }));
   * ```
   */
  close(options?: CloseOptions): Promise<void>;
}
