/** The calls that a test has told to fail, and the places where a test cluster makes them fail. */

import { type AnyMachine, type Cluster, NotDone, shown, Unknown } from "@holdfast/library";
import { ConfigError } from "@holdfast/raft";

/**
 * How a call fails. With `not-done`, it rejects with `NotDone`. With the other two, it rejects with
 * `Unknown`, either after it has taken effect or without any effect.
 */
export type CallFailure = "not-done" | "unknown-done" | "unknown-not-done";

/** The calls that can end as `NotDone` or as `Unknown`. `C` is the commands of the machine. */
export type WriteCall<C> =
  | `do.${keyof C & string}`
  | "kv.put"
  | "kv.delete"
  | "kv.txn"
  | "map.set"
  | "map.delete";

/** The calls that can end only as `NotDone`. `Q` is the queries of the machine. */
export type RepeatableCall<Q> =
  | `ask.${keyof Q & string}`
  | "kv.get"
  | "kv.list"
  | "lock"
  | "tryLock"
  | "semaphore"
  | "holder";

const FAILURES: readonly CallFailure[] = ["not-done", "unknown-done", "unknown-not-done"];
const WRITES: readonly WriteCall<unknown>[] = [
  "kv.put",
  "kv.delete",
  "kv.txn",
  "map.set",
  "map.delete",
];
const REPEATABLE: readonly RepeatableCall<unknown>[] = [
  "kv.get",
  "kv.list",
  "lock",
  "tryLock",
  "semaphore",
  "holder",
];

type Method = (...args: unknown[]) => Promise<unknown>;

export class PlannedFailures {
  /** For each call, how its next uses fail. */
  readonly #planned = new Map<string, CallFailure[]>();
  /** The objects whose methods can already fail. A handle returns the same map for each name. */
  readonly #intercepted = new WeakSet<object>();

  /** Plans a failure after those that the call already has. Throws `ConfigError`. */
  add(call: string, failure: CallFailure, machine: AnyMachine | undefined): void {
    const writes = [...namesIn(machine, "commands").map((name) => `do.${name}`), ...WRITES];
    const others = [...namesIn(machine, "queries").map((name) => `ask.${name}`), ...REPEATABLE];
    const all = new Set([...writes, ...others]);
    if (!all.has(call)) {
      throw new ConfigError("call", `must be one of ${[...all].join(", ")}, got ${shown(call)}`);
    }
    if (!FAILURES.includes(failure)) {
      const rule = `must be one of ${FAILURES.join(", ")}`;
      throw new ConfigError("failure", `${rule}, got ${shown(failure)}`);
    }
    if (failure !== "not-done" && !writes.includes(call)) {
      const rule = `must be not-done, because ${call} never ends as Unknown`;
      throw new ConfigError("failure", `${rule}, got ${shown(failure)}`);
    }
    this.#planned.set(call, [...(this.#planned.get(call) ?? []), failure]);
  }

  /** Ends like `run`, unless a failure is planned for this call. */
  attempt<T>(call: string, run: () => Promise<T>): Promise<T> {
    const failure = this.#planned.get(call)?.shift();
    return failure === undefined ? run() : fail(call, failure, run);
  }

  /**
   * Lets the calls of a handle fail, except `do` and `ask`, which fail in its port. The port of the
   * store is the wrong place, because renewals and retries that the test can't see also use it.
   */
  intercept(handle: Pick<Cluster, "kv" | "map">): void {
    this.#replaceMethods(handle, "");
    this.#replaceMethods(handle.kv, "kv.");
    const open = handle.map.bind(handle);
    handle.map = async <V>(...args: [name: string]) => {
      const map = await open<V>(...args);
      this.#replaceMethods(map, "map.");
      return map;
    };
  }

  #replaceMethods(target: object, prefix: string): void {
    if (this.#intercepted.has(target)) return;
    this.#intercepted.add(target);
    for (const call of [...WRITES, ...REPEATABLE]) {
      const name = call.slice(call.indexOf(".") + 1);
      if (call !== prefix + name) continue;
      const method = (Reflect.get(target, name) as Method).bind(target);
      const value: Method = (...args) => this.attempt(call, () => method(...args));
      Object.defineProperty(target, name, { value, writable: true, configurable: true });
    }
  }
}

async function fail(
  call: string,
  failure: CallFailure,
  run: () => Promise<unknown>,
): Promise<never> {
  const notDone = new NotDone("no-leader", `The test has made ${call} fail, without any effect`);
  if (failure === "not-done") throw notDone;
  const ended = failure === "unknown-done" ? run() : Promise.reject(notDone);
  await Promise.allSettled([ended]);
  throw new Unknown(`The test has hidden the outcome of ${call}`, { outcome: () => ended });
}

/** Includes the earlier versions, because clients may still call them. */
function namesIn(machine: AnyMachine | undefined, group: "commands" | "queries"): string[] {
  if (machine === undefined) return [];
  return [...Object.keys(machine[group] ?? {}), ...namesIn(machine.previous, group)];
}
