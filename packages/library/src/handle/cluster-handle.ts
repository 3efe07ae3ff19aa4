/** The handle on a cluster, over the port of a member or a client. */

import { ConfigError } from "@holdfast/raft";
import { NotDone, Refused, readFrom, stoppedBy } from "../errors.ts";
import { FailedCalls } from "../failed-calls.ts";
import { checkDuration, checkNames, checkSignal, knownArguments, shown } from "../known-options.ts";
import type { Lease, LeaseOptions } from "../locks/lease.ts";
import type { LeadOptions, LockOptions, OnceOptions } from "../locks/lease-options.ts";
import { readAnswer } from "../machine/answer-bytes.ts";
import { copyForQuery } from "../machine/call-bytes.ts";
import { type AnyMachine, NO_MACHINE } from "../machine/check-machine.ts";
import { checkedIdempotency, termsOf } from "../machine/idempotency/keys.ts";
import type { Machine } from "../machine/machine.ts";
import { Version } from "../machine/version.ts";
import type { SharedMap } from "../maps/shared-map.ts";
import type { Platform } from "../platform.ts";
import type { Caller, ClusterPort, Holder, KeyTerms, PortCallOptions } from "../port.ts";
import { bindTimes } from "../schedules/timetable.ts";
import { CallShare } from "../waiting/call-memory.ts";
import { JoinedSignal, latch } from "../waiting/signals.ts";
import type { CallOptions, CloseOptions, Cluster, MachineCalls } from "./cluster.ts";
import { type Contexts, NO_CONTEXTS } from "./contexts.ts";
import { type Kv, KvHandle, throwFailure } from "./kv.ts";
import { heldLease } from "./kv-requests.ts";
import { type OpenChannel, Publisher } from "./publisher.ts";
import { GRACE_MS, type NameHolder, Recipes } from "./recipes.ts";
import { type Schedules, SchedulesHandle } from "./schedules.ts";
import { UpgradeGate } from "./upgrade-gate.ts";

/** What a handle needs of its host. Without `tracingChannel`, nothing is published. */
export interface HandlePlatform
  extends Omit<Platform, "store" | "detach" | "failures" | "commands"> {
  readonly tracingChannel?: OpenChannel | undefined;
  readonly contexts?: Contexts;
}

export interface ClusterHandleOptions<S, C extends object, Q extends object> {
  readonly port: ClusterPort;
  readonly platform: HandlePlatform;
  /** The machine in the user's options. */
  readonly machine: Machine<S, C, Q> | undefined;
  /** Closes the port, after all that uses it has ended. Pending calls may get `waitMs` to end. */
  readonly close: (waitMs: number) => Promise<void>;
}

type Task<T> = (lease: Lease) => T;
type Start = (options: PortCallOptions) => Promise<Uint8Array>;

/** Each host adds its own `status`. */
export class ClusterHandle<S, C extends object, Q extends object>
  implements Omit<Cluster<C, Q>, "status">
{
  readonly do: MachineCalls<C, Q>["do"];
  readonly ask: MachineCalls<C, Q>["ask"];
  readonly watch: MachineCalls<C, Q>["watch"];
  readonly kv: Kv;
  readonly schedules: Schedules;
  readonly #options: ClusterHandleOptions<S, C, Q>;
  readonly #recipes: Recipes;
  readonly #publisher: Publisher;
  readonly #contexts: Contexts;
  readonly #gate: UpgradeGate;
  readonly #validatedNames: ReadonlySet<string>;
  /** Ends what waits for changes. Its reason is the error that has stopped the cluster, if any. */
  readonly #end: ReturnType<Platform["createController"]>;
  /** Fires with `#end`. An `AbortSignal` searches all its listeners whenever it gets one more. */
  readonly #endOfWatches: JoinedSignal;
  #closing: Promise<void> | undefined;

  constructor(options: ClusterHandleOptions<S, C, Q>) {
    const { port, platform } = options;
    this.#options = options;
    this.#end = platform.createController();
    this.#endOfWatches = new JoinedSignal(this.#end.signal);
    this.#contexts = platform.contexts ?? NO_CONTEXTS;
    const newest = new Version((options.machine as AnyMachine | undefined) ?? NO_MACHINE);
    this.#validatedNames = new Set(validatedNamesOf(newest));
    this.#gate = new UpgradeGate(port, platform, newest);
    const failures = new FailedCalls(platform.clock, port.failedCalls);
    const { detach } = this.#contexts;
    const withStore = { ...platform, failures, store: port.store, detach, commands: this.#gate };
    this.#recipes = new Recipes(withStore);
    this.#publisher = new Publisher(platform.tracingChannel, this.#contexts, failures);
    this.kv = new KvHandle(withStore, this.#end.signal, this.#recipes, this.#publisher);
    this.schedules = new SchedulesHandle(withStore, this.#recipes.scheduler, this.#publisher);
    const calls = this.with({});
    this.do = calls.do;
    this.ask = calls.ask;
    this.watch = calls.watch;
  }

  with(...args: [options: CallOptions]): MachineCalls<C, Q> {
    const [options] = knownArguments("with", args, 1);
    checkCall(options);
    const { commands = {}, queries = {} } = this.#options.machine ?? {};
    const { application } = this.#options.port;
    const { lease, idempotency: given, ...limits } = options;
    const idempotency = given === undefined ? given : checkedIdempotency(given);
    const { callMemory } = this.#options.platform;
    const send = (
      caller: Caller | undefined,
      start: Start,
      terms?: KeyTerms,
    ): Promise<Uint8Array> => {
      const share = callMemory && new CallShare(callMemory);
      const call = { share, inContext: caller?.inContext, idempotency: terms, ...limits };
      const all = lease === undefined ? call : { ...call, holder: holderOf(lease, terms) };
      return share === undefined ? start(all) : share.during(() => start(all));
    };
    const calls = {
      do: byName(commands, (name, given) =>
        this.#call("do", name, (caller) => {
          callMemory?.foresee(given[0]);
          const start: Start = (call) => this.#gate.run(name, inputOf(name, given), call);
          const answer = send(caller, start, idempotency && termsOf(idempotency));
          // A release doesn't queue behind commands, so it could otherwise overtake this one.
          if (lease !== undefined) heldLease(lease).outlast(answer);
          return readFrom(answer, readAnswer);
        }),
      ),
      ask: byName(queries, (name, given) =>
        this.#call(
          "ask",
          name,
          (caller) => send(caller, (call) => application.ask(name, inputOf(name, given), call)),
          readAnswer,
        ),
      ),
      watch: byName(queries, (name, given) => {
        const caller = this.#validatedNames.has(name) ? this.#publisher.caller() : undefined;
        return this.#publisher.stream(() =>
          this.#answers(name, copyForQuery(inputOf(name, given)), options, caller),
        );
      }),
    };
    // The names are those of the machine.
    return calls as unknown as MachineCalls<C, Q>;
  }

  async activate(...args: Parameters<Cluster["activate"]>): Promise<void> {
    const [version, options = {}] = knownArguments("activate", args, 2);
    if (!Number.isSafeInteger(version) || version < 1) {
      throw new ConfigError("version", `must be a whole number, 1 or more, got ${shown(version)}`);
    }
    checkNames(options, ["signal", "timeoutMs"]);
    checkCall(options);
    await this.#contexts.detach(() => this.#options.port.application.activate(version, options));
  }

  lock<T>(name: string, task: Task<T>, options?: LockOptions): Promise<Awaited<T>>;
  lock(name: string, options?: LockOptions): Promise<Lease>;
  lock(
    ...args: [string, (LockOptions | Task<unknown> | undefined)?, (LockOptions | undefined)?]
  ): Promise<unknown> {
    const [name, second] = args;
    if (typeof second === "function") {
      return this.#publisher.callWithTask("lock", name, second, (task) =>
        this.#recipes.locked(name, task, knownArguments("lock", args, 3)[2]),
      );
    }
    return this.#publisher.call("lock", name, () => {
      knownArguments("lock", args, 2);
      return this.#recipes.lock(name, second);
    });
  }

  tryLock(...args: [name: string, options?: LeaseOptions]): Promise<Lease | undefined> {
    return this.#publisher.call("tryLock", args[0], () =>
      this.#recipes.tryLock(...knownArguments("tryLock", args, 2)),
    );
  }

  semaphore(...args: [name: string, permits: number, options?: LockOptions]): Promise<Lease> {
    return this.#publisher.call("semaphore", args[0], () =>
      this.#recipes.semaphore(...knownArguments("semaphore", args, 3)),
    );
  }

  holder(...args: [name: string]): Promise<NameHolder | undefined> {
    return this.#publisher.call("holder", args[0], () =>
      this.#recipes.holder(...knownArguments("holder", args, 1)),
    );
  }

  lead(name: string, task: Task<unknown>, options?: LeadOptions): Promise<void>;
  lead(name: string, options?: LeaseOptions): AsyncIterable<Lease>;
  lead(
    ...args: [string, (LeaseOptions | Task<unknown> | undefined)?, (LeadOptions | undefined)?]
  ): Promise<void> | AsyncIterable<Lease> {
    const max = typeof args[1] === "function" ? 3 : 2;
    const [name, second, options] = knownArguments("lead", args, max);
    if (typeof second === "function") {
      const task = this.#publisher.task("lead.term", name, second);
      return this.#contexts.detach(() => this.#recipes.leading(name, task, options));
    }
    return this.#publisher.terms(name, () => this.#recipes.lead(name, second));
  }

  schedule(...args: Parameters<Cluster["schedule"]>): void {
    const [name, times, task, options] = knownArguments("schedule", args, 4);
    const published = this.#publisher.task("schedule.run", name, task);
    const bound = bindTimes(times, this.#contexts.bind);
    const { scheduler } = this.#recipes;
    this.#contexts.detach(() => scheduler.add(name, bound, published, options, task));
  }

  once(...args: [name: string, task: Task<unknown>, options?: OnceOptions]): Promise<boolean> {
    return this.#publisher.callWithTask("once", args[0], args[1], (task) => {
      const [name, , options] = knownArguments("once", args, 3);
      return this.#recipes.once(name, task, options);
    });
  }

  map<V>(...args: [name: string]): Promise<SharedMap<V>> {
    return this.#publisher.call("map", args[0], () =>
      this.#recipes.map(...knownArguments("map", args, 1)),
    );
  }

  /**
   * The port has stopped permanently. Loops over changes reject like calls, with this cause. If the
   * cluster `isReplaced`, so do reads of maps, whose data may have been undone.
   */
  fail(cause: Error, isReplaced = false): void {
    this.#end.abort(stoppedBy(cause));
    this.#gate.end(() => stoppedBy(cause));
    this.#recipes.fail(cause, isReplaced);
  }

  async close(options?: CloseOptions): Promise<void> {
    const graceMs = graceOf(options);
    if (this.#closing === undefined) {
      // First, as listeners of the signals may call it again.
      const { opened, open } = latch();
      this.#closing = opened;
      open(this.#contexts.detach(() => this.#close(graceMs)));
    }
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(graceMs: number | undefined): Promise<void> {
    this.#options.port.beginClosing?.();
    const released = this.#recipes.close(graceMs);
    // At the same time, so that both fit into one grace period.
    const handedOver = this.#options.port.handOver?.(graceMs ?? GRACE_MS);
    const passed = this.#gate.close();
    this.#end.abort(null);
    const waitMs = await released;
    if (passed !== undefined) await passed;
    if (handedOver !== undefined) await handedOver;
    await this.#options.close(waitMs);
  }

  /** Capturing a context takes time, so a call without a validator gets no `caller`. */
  #call<T>(
    operation: string,
    name: string,
    run: (caller?: Caller) => Promise<T>,
    read?: (answer: T) => unknown,
  ): Promise<unknown> {
    if (!this.#validatedNames.has(name)) return this.#publisher.call(operation, name, run, read);
    return this.#publisher.callWithCaller(operation, name, (caller) =>
      read ? run(caller).then(read) : run(caller),
    );
  }

  /** Only the first answer can have a time limit. */
  async *#answers(
    name: string,
    input: unknown,
    call: CallOptions,
    caller: Caller | undefined,
  ): AsyncGenerator<unknown, void> {
    const { port, platform } = this.#options;
    const { signal, lease, timeoutMs = Number.POSITIVE_INFINITY } = call;
    const stop = new JoinedSignal(signal, lease?.signal, this.#endOfWatches);
    let [isLate, hasBegun] = [false, false];
    const giveUp = (): void => {
      isLate = !stop.aborted;
      stop.fire();
    };
    const timer = Number.isFinite(timeoutMs)
      ? platform.clock.setTimer(timeoutMs, giveUp)
      : undefined;
    try {
      for await (const bytes of port.application.watch(name, input, stop, caller)) {
        timer?.cancel();
        hasBegun = true;
        yield readAnswer(bytes);
      }
    } catch (error) {
      if (hasBegun) this.#recipes.log.watchEnded(name, error);
      throw error;
    } finally {
      timer?.cancel();
      stop.fire();
    }
    throwFailure(this.#end.signal);
    if (!isLate) return;
    const remedy = "check that a majority of the members is running";
    throw new NotDone("no-answer", `The cluster hasn't answered ${shown(name)} in time: ${remedy}`);
  }
}

/** Throws `ConfigError`. */
function checkCall(options: CallOptions): void {
  checkNames(options, ["signal", "timeoutMs", "lease", "idempotency"]);
  checkSignal(options.signal);
  checkDuration("timeoutMs", options.timeoutMs);
  if (options.lease !== undefined) heldLease(options.lease);
}

/**
 * Throws `ConfigError`. As a listener, `close` gets a signal's name, a code, an error or an event,
 * and must close all the same.
 */
export function graceOf(options: CloseOptions | undefined): number | undefined {
  if (options === undefined || options === null) return undefined;
  // The code of an exit. A grace period would be longer.
  if (typeof options === "number" && options < 256) return undefined;
  if (typeof options === "string" && /^SIG[A-Z]/.test(options)) return undefined;
  const isInstance =
    typeof options === "object" && (options.constructor?.name ?? "Object") !== "Object";
  if (isInstance && !("graceMs" in options)) return undefined;
  checkNames(options, ["graceMs"]);
  checkDuration("graceMs", options.graceMs);
  return options.graceMs;
}

/** Includes the earlier versions, because one of them runs until the cluster has switched. */
function validatedNamesOf({ inputs, previous }: Version): readonly string[] {
  return [...inputs.keys(), ...(previous === undefined ? [] : validatedNamesOf(previous))];
}

type Call<R> = (name: string, args: readonly unknown[]) => R;

/** One function for each name. */
function byName<R>(functions: object, call: Call<R>): Record<string, (input?: unknown) => R> {
  const names = Object.keys(functions);
  return Object.fromEntries(names.map((name) => [name, (...args: unknown[]) => call(name, args)]));
}

/** Throws `ConfigError` if there is more than one. */
function inputOf(name: string, args: readonly unknown[]): unknown {
  return knownArguments(name, args, 1)[0];
}

/** Looks at the clocks first, so that a holder which stood still learns at once that it is late. */
function holderOf(lease: Lease, terms: KeyTerms | undefined): Holder {
  const { restMs, key, token } = heldLease(lease);
  if (restMs > 0) return { key, token };
  // The key may have a record, which wins. No lease has this token, so the command can't run.
  if (terms !== undefined) return { key, token: 0 };
  throw new Refused("The lease is not held any more, so nothing was changed");
}
