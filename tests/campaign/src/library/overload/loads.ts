/** The kinds of work with which a run overloads a cluster, all through the public API. */

import { LeaseEnded, NotDone, Unknown } from "@holdfast/library";
import type { Program } from "../world/program.ts";
import type { World } from "../world/world.ts";
import type { LoadName } from "./plan.ts";

/** How long callers wait, which is the default of the library. */
export const PATIENCE_MS = 5000;

export interface Load {
  /** Units of work that were completed in time, and calls that have failed. */
  readonly counts: { ok: number; failed: number; unknown: number };
  /** Under overload, work is completed in waves. A measurement must last for at least one. */
  readonly waveMs: number;
  /** Calls that haven't ended. */
  readonly pending: number;
  /** Keeps this many units of work in flight in the process, until the signal fires. */
  saturate(program: Program, count: number, signal: AbortSignal): void;
  /** Asks for this much work a second, however much of it is done, until the signal fires. */
  offer(program: Program, perSecond: number, signal: AbortSignal): void;
}

/** What a command has come to, by its id. */
export type Outcomes = Map<number, "done" | "not done" | "unknown">;

type Call = (program: Program, id: number) => Promise<unknown>;
type Spawn = (work: Promise<unknown>) => void;

const OFFER_EVERY_MS = 100;
const SCHEDULE_EVERY_MS = 400;
const WATCHERS = 3;

export function loadOf(name: LoadName, world: World, spawn: Spawn, outcomes: Outcomes): Load {
  const waitMs = PATIENCE_MS;
  const timeoutMs = PATIENCE_MS;
  switch (name) {
    case "commands":
      return new CallLoad(world, spawn, outcomes, ({ cluster }, id) =>
        cluster.with({ timeoutMs }).do.write({ id }),
      );
    case "locks":
      return new CallLoad(world, spawn, new Map(), ({ cluster }, id) =>
        cluster.lock(`lock-${id}`, () => {}, { waitMs }),
      );
    case "jobs":
      return new CallLoad(world, spawn, new Map(), ({ cluster }, id) =>
        cluster.once(`job-${id}`, () => {}, { waitMs }),
      );
    case "watches":
      return new CallLoad(world, spawn, new Map(), watchedPut(spawn));
    case "schedules":
      return new ScheduleLoad();
  }
}

class CallLoad implements Load {
  readonly counts = { ok: 0, failed: 0, unknown: 0 };
  readonly waveMs: number = PATIENCE_MS;
  readonly #world: World;
  readonly #spawn: Spawn;
  readonly #outcomes: Outcomes;
  readonly #call: Call;
  #ids = 0;

  constructor(world: World, spawn: Spawn, outcomes: Outcomes, call: Call) {
    this.#world = world;
    this.#spawn = spawn;
    this.#outcomes = outcomes;
    this.#call = call;
  }

  get pending(): number {
    const { ok, failed, unknown } = this.counts;
    return this.#ids - ok - failed - unknown;
  }

  saturate(program: Program, count: number, signal: AbortSignal): void {
    const loop = async (): Promise<void> => {
      while (!signal.aborted) await this.#make(program);
    };
    for (let begun = 0; begun < count; begun++) this.#spawn(loop());
  }

  offer(program: Program, perSecond: number, signal: AbortSignal): void {
    const { scheduler } = this.#world;
    const beganAt = scheduler.now;
    let made = 0;
    const next = (): void => {
      if (signal.aborted) return;
      const due = (perSecond * (scheduler.now - beganAt)) / 1000;
      for (; made < due; made++) this.#spawn(this.#make(program));
      program.after(OFFER_EVERY_MS, next);
    };
    next();
  }

  async #make(program: Program): Promise<void> {
    const id = ++this.#ids;
    try {
      await this.#call(program, id);
      this.counts.ok++;
      this.#outcomes.set(id, "done");
    } catch (error) {
      // That is how `once` ends if its job has run, and its mark isn't confirmed in time.
      const isUnknown = error instanceof Unknown || error instanceof LeaseEnded;
      if (!(isUnknown || error instanceof NotDone)) throw error;
      this.counts[isUnknown ? "unknown" : "failed"]++;
      this.#outcomes.set(id, isUnknown ? "unknown" : "not done");
    }
  }
}

/** A put is complete once all watchers of its process have seen it. */
function watchedPut(spawn: Spawn): Call {
  const watching = new Set<Program>();
  const awaited = new Map<unknown, () => void>();
  const watch = async ({ cluster, name }: Program): Promise<void> => {
    for await (const { item } of cluster.kv.watch(name)) awaited.get(item?.value)?.();
  };
  return async (program, id) => {
    if (!watching.has(program)) for (let nth = 0; nth < WATCHERS; nth++) spawn(watch(program));
    watching.add(program);
    let left = WATCHERS;
    const seen = new Promise<void>((resolve) => {
      awaited.set(String(id), () => --left === 0 && resolve());
    });
    try {
      await program.cluster.kv.put(program.name, String(id), { timeoutMs: PATIENCE_MS });
      await seen;
    } finally {
      awaited.delete(String(id));
    }
  };
}

/** A unit of work is a run. A schedule that is late skips the times that it has missed. */
class ScheduleLoad implements Load {
  readonly counts = { ok: 0, failed: 0, unknown: 0 };
  /** The time that it takes to run each once, and to store their records. */
  readonly waveMs: number = 20 * SCHEDULE_EVERY_MS;
  readonly pending = 0;
  #ids = 0;

  saturate(program: Program, count: number, signal: AbortSignal): void {
    this.#add(program, count, 1, signal);
  }

  offer(program: Program, perSecond: number, signal: AbortSignal): void {
    this.#add(program, (perSecond * SCHEDULE_EVERY_MS) / 1000, SCHEDULE_EVERY_MS, signal);
  }

  #add({ cluster }: Program, count: number, everyMs: number, signal: AbortSignal): void {
    for (let added = 0; added < count; added++) {
      cluster.schedule(`schedule-${++this.#ids}`, { everyMs }, () => this.counts.ok++, { signal });
    }
  }
}
