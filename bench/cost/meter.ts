/** Counts what this process does during some work. It needs the flags in `count-calls.ts`. */

import { Session } from "node:inspector/promises";
import { getHeapStatistics, promiseHooks } from "node:v8";
import { median } from "../harness/statistics.ts";
import type { Cost, Counts } from "./count-calls.ts";
import { asked } from "./virtual-system.ts";

type Totals = Omit<Counts, "functionCalls" | "entries">;

/** The median leaves out a round in which a large buffer or table is allocated. */
const ROUNDS = 3;
const PRODUCT = /\/packages\/(\w+)\/dist\/src\/(.*)\.js$/;

const session = new Session();
let promises = 0;

/** Functions are counted only if they are loaded after this. */
export async function startMeter(): Promise<void> {
  session.connect();
  await session.post("Profiler.enable");
  await session.post("Profiler.startPreciseCoverage", { callCount: true });
  promiseHooks.onInit(() => {
    promises++;
  });
}

/** The cost of a call, given a function that makes `calls` of them. */
export async function measure(
  round: () => Promise<unknown>,
  calls: number,
  commitIndex: () => number,
): Promise<Cost> {
  // The first round compiles the code and fills V8's caches.
  await round();
  const committed = commitIndex();
  await takeFunctionCalls();
  const rounds: { readonly before: Totals; readonly after: Totals }[] = [];
  while (rounds.length < ROUNDS) {
    // The young generation then holds all that the round allocates, so the heap only grows.
    (globalThis.gc as (options: object) => void)({ type: "minor" });
    const before = totals();
    await round();
    rounds.push({ before, after: totals() });
  }
  const functions: Record<string, number> = {};
  for (const [name, count] of await takeFunctionCalls()) functions[name] = count / ROUNDS / calls;
  const perCall = (name: keyof Totals): number =>
    median(rounds.map(({ before, after }) => after[name] - before[name])) / calls;
  const counts = {
    bytes: perCall("bytes"),
    functionCalls: Object.values(functions).reduce((sum, count) => sum + count, 0),
    promises: perCall("promises"),
    timers: perCall("timers"),
    systemCalls: perCall("systemCalls"),
    poolJobs: perCall("poolJobs"),
    entries: (commitIndex() - committed) / ROUNDS / calls,
  };
  return { counts, functions };
}

/** What `cost` has more than `idle`. */
export function subtract(cost: Cost, idle: Cost): Cost {
  const less = <T extends Cost["functions"]>(all: T, part: T): T => {
    const names = Object.keys({ ...all, ...part });
    return Object.fromEntries(
      names.map((name) => [name, (all[name] ?? 0) - (part[name] ?? 0)]),
    ) as T;
  };
  return {
    counts: less(cost.counts, idle.counts),
    functions: less(cost.functions, idle.functions),
  };
}

function totals(): Totals {
  const bytes = getHeapStatistics().used_heap_size + process.memoryUsage().arrayBuffers;
  return { bytes, promises, ...asked };
}

/** V8 resets its counters each time. */
async function takeFunctionCalls(): Promise<ReadonlyMap<string, number>> {
  const calls = new Map<string, number>();
  for (const { url, functions } of (await session.post("Profiler.takePreciseCoverage")).result) {
    const [, folder, file] = PRODUCT.exec(url) ?? [];
    if (file === undefined) continue;
    for (const { functionName, ranges } of functions) {
      const count = ranges[0]?.count ?? 0;
      // Versions of V8 differ in how they report the initializers of fields.
      if (count === 0 || functionName.startsWith("<")) continue;
      const name = `${folder}/${file} ${functionName}`;
      calls.set(name, (calls.get(name) ?? 0) + count);
    }
  }
  return calls;
}
