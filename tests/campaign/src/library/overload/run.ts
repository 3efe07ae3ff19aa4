/**
 * A run of the recipe `overload`. It measures how much work a cluster with slow CPUs can do, asks
 * for ten times as much, and then measures again. A cluster in which resends and timeouts cause
 * further work completes almost nothing meanwhile, and may never recover (overload-1).
 */

import { setMaxListeners } from "node:events";
import type { Lease } from "@holdfast/library";
import type { Entry } from "@holdfast/raft";
import { decodeServiceCommand, splitCommand } from "@holdfast/replica";
import type { RunFigures } from "@holdfast/sim";
import type { Scheduler } from "@holdfast/virtual";
import type { Check } from "../checks/checks.ts";
import type { Judge } from "../checks/judge.ts";
import type { LibraryPlan } from "../plan.ts";
import type { Program } from "../world/program.ts";
import { World } from "../world/world.ts";
import { type Load, loadOf, type Outcomes, PATIENCE_MS } from "./loads.ts";
import type { Overload } from "./plan.ts";

export const OVERLOAD_CHECKS = [
  "overload: the capacity is measured",
  "overload: half of the capacity is completed",
  "overload: the cluster recovers by itself",
  "overload: a resend adds no entry",
  "overload: the backlog of the leader is short",
  "overload: a lease outlasts it",
] as const;
type AnyCheck = Check | (typeof OVERLOAD_CHECKS)[number];

const OVERLOAD = 10;
/** Units of work in flight that keep the CPUs busy, in all callers together. */
const SATURATING = 12;
/** A measurement lasts for at least this many units of work, at the capacity. */
const MEASURED = 3 * SATURATING;
/** The work in flight may end all at once, which is an error of an eighth in so many units. */
const CAPACITY_MEASURED = 8 * SATURATING;
const MEASURE_MS_MAX = 20_000;
/** Longer than any call waits, so that the queues are as full as they get. */
const BUILD_UP_MS = PATIENCE_MS + 2000;
/** A member that has fallen behind can catch up only after the overload. */
const CATCH_UP_MS_MAX = 15_000;
/** A measurement of one wave's length may fall between two waves. */
const WAVES = 2;
const BACKLOG_MS_MAX = 1000;
/** The commands of a burst take this long in all, which is more than any lease lasts. */
const BURST_MS = 15_000;
/** What a small entry takes of the memory for the log. */
const ENTRY_BYTES = 250;

export class OverloadRun {
  readonly #world: World;
  readonly #judge: Judge<AnyCheck>;
  readonly #overload: Overload;
  readonly #load: Load;
  readonly #outcomes: Outcomes = new Map();
  /** The places in sessions that have an entry. */
  readonly #places = new Set<string>();
  /** For each index, the CPU time that all entries up to it have cost. */
  readonly #costsMs = [0];
  /** The same without the entries that settle timed-out calls, which a leader must admit. */
  readonly #pacedMs = [0];
  /** What the commands of the application cost on a member at the moment. */
  #commandMs: (node: number) => number;
  #paused: Program | undefined;
  #index = 0;
  #copies = 0;
  /** A leader has had to refuse entries for lack of memory (space-7). */
  #wasLogFull = false;
  /** A leader may have unloaded entries that it had yet to apply. */
  #hasOverflowed = false;
  #elections = 0;
  /** The last entry that the newest leader had when it was elected. */
  #inheritedIndex = 0;

  constructor(plan: LibraryPlan, overload: Overload, scheduler: Scheduler, judge: Judge) {
    this.#judge = judge;
    this.#overload = overload;
    this.#commandMs = () => overload.slow?.commandMs ?? 0;
    this.#world = new World(plan, scheduler, {
      applied: (program, _member, entry) => this.#applied(program, entry),
      elected: (program) => {
        judge.say(program, "leads the cluster");
        this.#elections++;
        this.#inheritedIndex = program.member?.parts?.replica.coreStatus().lastIndex ?? 0;
      },
      stopped: (program, error) =>
        judge.expect("members: none stops", false, program, () => `${error}`),
    });
    this.#load = loadOf(overload.load, this.#world, (work) => judge.spawn(work), this.#outcomes);
  }

  get figures(): Partial<RunFigures> {
    const { packets, bytes } = this.#world.network.figures();
    const { counts: operations } = this.#load;
    return { operations, committed: this.#index, elections: this.#elections, packets, bytes };
  }

  async play(): Promise<void> {
    const { clock, hosts } = this.#world;
    for (const host of hosts) this.#world.start(host);
    while (this.#world.programs.length < hosts.length) await clock.sleep(100);
    const leases = new Map<Program, Lease>();
    for (const one of this.#world.programs) leases.set(one, await one.cluster.lock(one.name));
    const capacity = await this.#saturated();
    this.#expect("overload: the capacity is measured", capacity >= 1, `${capacity} a second`);

    const completed = await this.#overloaded(capacity);
    const half = `${completed} of ${capacity} a second`;
    const isEnough =
      completed >= capacity / 2 || this.#judge.excuses("full-log-throughput", this.#wasLogFull);
    this.#expect("overload: half of the capacity is completed", isEnough, half);

    await this.#drain();
    const { failed, unknown } = this.#load.counts;
    const after = await this.#saturated();
    const failures = this.#load.counts.failed - failed + this.#load.counts.unknown - unknown;
    const isRecovered =
      (after >= 0.75 * capacity && failures === 0) ||
      this.#judge.excuses("full-log-recovery", this.#wasLogFull);
    const detail = `${after} of ${capacity} a second, and ${failures} failures`;
    this.#expect("overload: the cluster recovers by itself", isRecovered, detail);
    await this.#burst();
    this.#checkLog();
    for (const [holder, { signal }] of leases) {
      // The first election has founded the cluster.
      const isUpset =
        holder === this.#paused || (this.#paused !== undefined && this.#elections > 1);
      const isKept =
        !signal.aborted ||
        this.#judge.excuses("pause-under-overload", isUpset) ||
        this.#judge.excuses("full-log-lease", this.#hasOverflowed);
      this.#expect("overload: a lease outlasts it", isKept, `${signal.reason}`);
    }
  }

  /** Fills the log with slow commands before any process can know that they are slow. */
  async #burst(): Promise<void> {
    const { slow } = this.#overload;
    if (slow === undefined) return;
    const end = newController();
    const callers = this.#callers;
    const count = BURST_MS / slow.commandMs;
    await this.#world.clock.sleep(3000);
    this.#commandMs = () => 0;
    for (const one of callers) this.#load.saturate(one, count / callers.length, end.signal);
    if (slow.burst === "after cheap calls") await this.#measure(MEASURE_MS_MAX, 2 * count);
    this.#commandMs = (node) => slow.commandMs * (node === 1 ? slow.firstMemberRatio : 1);
    await this.#measure(BURST_MS);
    end.abort(null);
    // The fastest member has set the pace, and each loop still has a command in flight.
    await this.#drain(3 * BURST_MS);
  }

  get #callers(): readonly Program[] {
    const isClient = this.#overload.callers === "clients";
    return this.#world.programs.filter(({ node }) => (node === 0) === isClient);
  }

  /** The work that is completed in a second if callers wait for each answer. */
  async #saturated(): Promise<number> {
    const end = newController();
    const callers = this.#callers;
    for (const one of callers) this.#load.saturate(one, SATURATING / callers.length, end.signal);
    await this.#measure(MEASURE_MS_MAX, SATURATING);
    return await this.#measure(MEASURE_MS_MAX, CAPACITY_MEASURED).finally(() => end.abort(null));
  }

  async #overloaded(capacity: number): Promise<number> {
    const perSecond = OVERLOAD * capacity;
    const { clock } = this.#world;
    const end = newController();
    const callers = this.#callers;
    for (const one of callers) this.#load.offer(one, perSecond / callers.length, end.signal);
    await clock.sleep(1000);
    await this.#upset();
    await clock.sleep(BUILD_UP_MS);
    this.#judge.spawn(this.#checkBacklog(end.signal));
    const forMs = Math.max(WAVES * this.#load.waveMs, (1000 * MEASURED) / capacity);
    return await this.#measure(forMs).finally(() => end.abort(null));
  }

  /** The backlog is the CPU time of the entries that are committed, and not yet applied. */
  async #checkBacklog(signal: AbortSignal): Promise<void> {
    const { clock, members } = this.#world;
    while (!signal.aborted) {
      const all = members.map(({ member }) => member.parts?.replica.status());
      const { commit = 0, applied = 0 } = all.find((one) => one?.role === "leader") ?? {};
      const from = Math.min(commit, Math.max(applied, this.#inheritedIndex));
      do await clock.sleep(100);
      while (this.#index < commit);
      const backlogMs = (this.#costsMs[commit] ?? 0) - (this.#costsMs[applied] ?? 0);
      const pacedMs = (this.#pacedMs[commit] ?? 0) - (this.#pacedMs[from] ?? 0);
      const isShort =
        backlogMs < BACKLOG_MS_MAX ||
        this.#judge.excuses("unpaced-backlog", pacedMs < BACKLOG_MS_MAX);
      this.#expect("overload: the backlog of the leader is short", isShort, `${backlogMs} ms`);
    }
  }

  /** Waits until the last calls have ended, and the members have applied their entries. */
  async #drain(catchUpMs: number = CATCH_UP_MS_MAX): Promise<void> {
    const { clock, members } = this.#world;
    await clock.sleep(PATIENCE_MS);
    const [index, deadline] = [this.#index, clock.now() + catchUpMs];
    const lags = (): boolean =>
      members.some(({ member }) => (member.parts?.replica.status().applied ?? 0) < index);
    while ((lags() || this.#load.pending > 0) && clock.now() < deadline) await clock.sleep(100);
    this.#expect("overload: the cluster recovers by itself", !lags(), "a member still lags");
  }

  async #upset(): Promise<void> {
    const { dice, clock, members, connections } = this.#world;
    const { upset } = this.#overload;
    this.#judge.say(undefined, `upset: ${upset}`);
    if (upset === "reset") for (const connection of connections) connection.reset();
    if (upset !== "pause") return;
    this.#paused = dice.pick(members).program;
    const { process } = this.#paused;
    process.pause();
    await clock.sleep(dice.between(1000, 4000));
    process.resume();
  }

  /** The work in a second, measured for `forMs` or until `units` are completed. */
  async #measure(forMs: number, units: number = Number.POSITIVE_INFINITY): Promise<number> {
    const { clock } = this.#world;
    const { counts } = this.#load;
    const [before, beganAt] = [counts.ok, clock.now()];
    while (clock.now() < beganAt + forMs && counts.ok < before + units) await clock.sleep(20);
    const perSecond = Math.round((10_000 * (counts.ok - before)) / (clock.now() - beganAt)) / 10;
    this.#judge.say(undefined, `${perSecond} a second, ${JSON.stringify(counts)}`);
    return perSecond;
  }

  #applied({ process, node, member }: Program, { index, kind, data }: Entry): void {
    const command = kind === "service" ? decodeServiceCommand(data) : undefined;
    const bytes = kind === "command" ? data : command?.kind === "apply" && command.command;
    const commandMs = bytes && splitCommand(bytes)[0] === "app" ? this.#commandMs(node) : 0;
    process.spend(commandMs);
    this.#noteLogMemory(member, index);
    if (index <= this.#index) return;
    const entryMs = this.#world.plan.costs?.members?.entryMs ?? 0;
    const pacedMs = command?.kind === "settle" ? 0 : entryMs + commandMs;
    this.#pacedMs[index] = (this.#pacedMs[this.#index] ?? 0) + pacedMs;
    this.#costsMs[index] = (this.#costsMs[this.#index] ?? 0) + entryMs + commandMs;
    this.#index = index;
    if (command === undefined || !("seq" in command)) return;
    const place = `${command.session} ${command.seq}`;
    if (this.#places.has(place)) this.#copies++;
    this.#places.add(place);
  }

  #noteLogMemory(member: Program["member"], index: number): void {
    const { logMemoryBytes } = this.#world.plan;
    if (logMemoryBytes !== undefined && !(this.#wasLogFull && this.#hasOverflowed)) {
      const { role, commit = 0, lastIndex = 0 } = member?.parts?.replica.status() ?? {};
      const shareUpTo = (last: number) => ((last - index + 1) * ENTRY_BYTES) / logMemoryBytes;
      this.#wasLogFull ||= role === "leader" && shareUpTo(commit - 1) > 0.5;
      // The window of the log moves in steps, and the size of an entry is an estimate.
      this.#hasOverflowed ||= role === "leader" && shareUpTo(lastIndex) > 0.8;
    }
  }

  #checkLog(): void {
    this.#expect("overload: a resend adds no entry", this.#copies === 0, `${this.#copies} copies`);
    const states = this.#world.members.map(({ member }) => member.state.lines);
    const lines = states.reduce((longest, one) => (one.length > longest.length ? one : longest));
    const applied = new Set(lines);
    this.#expect("do: takes effect once", applied.size === lines.length, "an id is there twice");
    for (const [id, outcome] of this.#outcomes) {
      if (outcome === "done") this.#expect("do: takes effect once", applied.has(id), `${id}`);
      if (outcome !== "not done") continue;
      this.#expect("do: NotDone and Refused change nothing", !applied.has(id), `${id}`);
    }
    if (this.#callers.length > 1 || this.#overload.upset !== "none" || this.#elections > 1) return;
    const isOrdered = lines.every((id, at) => id > (lines[at - 1] ?? 0));
    this.#expect("do: commands keep their order while all is well", isOrdered, "under overload");
  }

  #expect(check: AnyCheck, isKept: boolean, detail: string): void {
    this.#judge.expect(check, isKept, undefined, () => `${this.#overload.load}: ${detail}`);
  }
}

function newController(): AbortController {
  const controller = new AbortController();
  setMaxListeners(0, controller.signal);
  return controller;
}
