/** Bad input to each call of the library. It must fail that call only, and change nothing. */

import { simulated } from "@holdfast/library";
import { errorOf, PATIENT } from "../checks/checker.ts";
import type { Caller } from "./caller.ts";
import { BAD_VALUES, cycle } from "./samples.ts";
import { fail, MISTAKES, SHELF } from "./shelf.ts";

const HOURLY = { everyMs: 3_600_000 };
/** A state can hold the values that are refused with these messages. */
const ONLY_IN_STATES = /an array|nested/;
const PUT = { put: "k", value: "v" };

/** The field that `ConfigError` must name, or a pattern for another error; then the call. */
const BAD_CALLS: readonly (readonly [error: string | RegExp, path: string, ...unknown[]])[] = [
  ["options", "with", []],
  ["timeout", "with", { timeout: 1 }],
  ["timeoutMs", "with", { timeoutMs: -1 }],
  ["signal", "with", { signal: fail }],
  ["lease", "with", { lease: {} }],
  ["put", "do.put", "k", "v"],
  [/^INVALID_INPUT input\[1\]: not a number/, "do.remind", ["k", "soon"]],
  [/^COMMAND_FAILED The validator of "remind" has failed/, "do.remind", null],
  [/^REFUSED Private/, "ask.refuse", "Private"],
  [/returned a promise/, "ask.wait"],
  [/changes the state/, "ask.change", "k"],
  ["name", "lock", "a/"],
  ["name", "tryLock", "\ud800"],
  ["name", "holder", 7],
  ["name", "map", ""],
  ["ttlMs", "lock", "a", { ttlMs: "10s" }],
  ["permits", "semaphore", "a", 0],
  ["task", "once", "a", {}],
  ["retryMs", "lead", "a", fail, { retryMs: -1 }],
  ["graceMs", "close", { graceMs: -1 }],
  ["times", "schedule", "a", "0 3 * * *", fail],
  ["everyMs", "schedule", "a", { everyMs: 0.5 }, fail],
  ["spread", "schedule", "a", { ...HOURLY, spread: 1 }, fail],
  ["spread", "schedule", "a", HOURLY, fail, { spread: true }],
  ["missed", "schedule", "a", HOURLY, fail, { missed: "some" }],
  ["attempts", "schedule", "a", HOURLY, fail, { attempts: 0 }],
  ["nextRun", "schedule", "a", { nextRun: () => new Date(0) }, fail],
  ["nextRun", "schedule", "a", { nextRun: () => "soon" }, fail],
  ["key", "kv.get", 7],
  ["get", "kv.get", "k", {}, 1],
  ["limit", "kv.list", Uint8Array.of(1), { limit: -1 }],
  ["prefix", "kv.delete", { prefix: undefined }],
  ["revision", "kv.watch", "k", { revision: 0.5 }],
  ["value", "kv.put", "k", { a: 1 }],
  ["ttlMs", "kv.put", "k", "v", { ttlMs: 0 }],
  ["ttlMs", "kv.put", "k", "v", { ttlMs: 1000, lease: {} }],
  ["transaction", "kv.txn", [PUT]],
  ["do", "kv.txn", { do: PUT }],
  ["operation", "kv.txn", { do: [PUT, {}] }],
  ["condition", "kv.txn", { if: [{ key: "k" }], else: [PUT] }],
  [/^REFUSED .*duplicate/, "kv.txn", { do: [PUT, PUT] }],
  [/^REFUSED .*future/, "kv.compact", 1e9, PATIENT],
  ["key", "flags.delete", 7],
  [/^REFUSED The property since/, "flags.set", "k", { since: new Date(0) }],
  [/^REFUSED .*as JSON/, "flags.set", "k", cycle(1)],
];

export async function mistakes(caller: Caller): Promise<void> {
  const { cluster, calls, handle } = caller;
  const flags = await handle.map("flags");
  const roots = { ...calls, flags, kv: handle.kv };
  const call = (path: string, args: unknown[]): unknown => {
    const [name = "", root] = path.split(".").reverse();
    return (root === undefined ? handle : Reflect.get(roots, root))[name](...args);
  };
  const bad: (readonly [call: () => unknown, error: RegExp | string])[] = [
    [() => handle.kv.put("k", new Uint8Array(17 << 20), PATIENT), /^NOT_DONE .*(MiB|bytes)/],
  ];
  for (const [error, path, ...args] of BAD_CALLS)
    bad.push([() => call(path, args), typeof error === "string" ? `RAFT_CONFIG ${error}:` : error]);
  for (const [nth, [value, message]] of BAD_VALUES.entries()) {
    bad.push([() => calls.do.ring(value as never), message.replace("$", "input")]);
    bad.push([() => calls.do.returnBad(nth), message.replace("$", "result")]);
    if (!ONLY_IN_STATES.test(message))
      bad.push([() => calls.do.storeBad(nth), message.replace("$", 'state.items.get("bad")')]);
  }
  for (const [name, [, error]] of Object.entries(MISTAKES))
    bad.push([() => callBoth(caller, name), error]);
  const items = new Map<string, unknown>();
  const revision = await handle.kv.put("k", "first", PATIENT);
  const work = async (): Promise<void> => {
    for (const [nth, [badCall, error]] of cluster.dice.shuffled(bad).entries()) {
      const failed = cluster.fails("bad input fails its call", badCall, error);
      if (cluster.dice.chance(15)) items.set(`${nth}`, await calls.do.put([`${nth}`, undefined]));
      await failed;
    }
  };
  for (const step of [() => caller.amidCrashes(work), () => cluster.blackout()]) {
    for (const { state, store, machine } of await step()) {
      const got = [state, store.revision, machine.application.timers.size, "theme" in {}];
      cluster.equal("bad input changes nothing", got, [{ items }, revision, 0, false]);
    }
  }
}

/** A user's simulation must throw for exactly those commands that fail in a cluster. */
async function callBoth({ cluster, calls }: Caller, err: string): Promise<void> {
  const { machine, encode } = simulated(SHELF);
  const foreseen = await errorOf(() =>
    machine.apply(encode({ err }), { index: 1, term: 1, time: 0 }),
  );
  const called = calls.do.err(err);
  const hasFailed = (await errorOf(() => called)).startsWith("COMMAND_FAILED");
  cluster.equal("`simulated` foresees a failure", foreseen.includes('Command "err"'), hasFailed);
  await called;
}
