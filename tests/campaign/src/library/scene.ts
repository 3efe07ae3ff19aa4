/** What the callers, the faults and the checks of one era share. */

import type { LeaseOwner } from "@holdfast/library";
import type { Scheduler } from "@holdfast/virtual";
import { ScheduledBackups } from "./backups/scheduled-backups.ts";
import { Calls } from "./checks/calls.ts";
import { Calm, LAG_MS } from "./checks/calm.ts";
import { CoveredWrites } from "./checks/covered-writes.ts";
import { Halts } from "./checks/halts.ts";
import { Heritage, type Kept } from "./checks/heritage.ts";
import { Holders } from "./checks/holders.ts";
import type { Judge } from "./checks/judge.ts";
import { KeyView, type Selection } from "./checks/key-view.ts";
import { LeaseTimes } from "./checks/lease-times.ts";
import { Losses } from "./checks/losses.ts";
import { MachineState } from "./checks/machine-state.ts";
import { TimerDates } from "./checks/timer-dates.ts";
import { TrueState } from "./checks/true-state.ts";
import { type Position, Truth } from "./checks/truth.ts";
import { sendMalformed } from "./malformed.ts";
import type { Family, LibraryPlan } from "./plan.ts";
import type { Program } from "./world/program.ts";
import { type Origin, World, type WorldEvents } from "./world/world.ts";

/** Nested, so that the keys of one name are among those of another. */
const NAMES = ["a", "a", "a/1", "b"];

/** An era is the life of one cluster. Those after the first begin like this. */
export interface Sequel extends Origin {
  readonly last: Scene;
  readonly kept: Kept;
}

export class Scene {
  readonly world: World;
  readonly judge: Judge;
  readonly truth: Truth;
  readonly heritage: Heritage;
  readonly calm: Calm;
  readonly calls: Calls;
  readonly holders: Holders;
  readonly losses: Losses;
  readonly machineState: MachineState;
  readonly timerDates: TimerDates;
  readonly trueState: TrueState;
  readonly backups: ScheduledBackups | undefined;
  /** The faults that have begun, by name. */
  readonly faults: Map<string, number> = new Map();
  /** The number of lines that the last `peek` has shown, by member. */
  readonly peeked: Map<number, number> = new Map();
  /**
   * Tasks that go on working after `close` has resolved, with the keys of their names. `ended`
   * resolves with false if the cluster couldn't be reached afterwards.
   */
  readonly lateTasks: Map<Program, { readonly key: string; readonly ended: Promise<boolean> }> =
    new Map();
  /** Checks for each tick. */
  readonly ticks: Set<() => void> = new Set();
  /** Checks of what must never happen, for the end of the era. */
  readonly finally: (() => void)[] = [];
  /** Loops and holders go on until then. */
  isOver = false;
  /** Replicas also take the rare paths that act like faults. */
  isRough = false;
  /** The CPU time that each entry takes during a surge of commands, and 0 otherwise. */
  entryMs = 0;
  onOpened: (program: Program) => void = () => {};
  onApplied: NonNullable<WorldEvents["applied"]> = () => {};
  onPriority: NonNullable<WorldEvents["observed"]> = () => {};
  onClosing: (program: Program) => void = () => {};
  readonly #halts: Halts;
  readonly #covered: CoveredWrites;
  readonly #leaseTimes: LeaseTimes;
  readonly #views = new Map<string, KeyView>();
  readonly #beganAt: number;
  #ids = 0;

  constructor(plan: LibraryPlan, scheduler: Scheduler, judge: Judge, sequel?: Sequel) {
    this.#beganAt = scheduler.now;
    this.judge = judge;
    this.truth = new Truth(judge);
    this.heritage = new Heritage(judge, this.truth, sequel?.last.heritage, sequel?.kept);
    const events: WorldEvents = {
      opened: (program) => {
        judge.say(program, `is open, with version ${program.version}`);
        if (program.node > 0 && (program.isEdited || program.version > 1))
          judge.uses("changed code");
        this.onOpened(program);
      },
      applied: (...what) => {
        this.heritage.applied(...what);
        this.truth.applied(...what);
        this.trueState.applied();
        this.#covered.applied(what[0], what[1], what[2].index);
        this.timerDates.applied(...what);
        this.backups?.applied(what[1], what[2].index);
        this.onApplied(...what);
        what[0].process.spend(this.entryMs);
      },
      restored: (program) => {
        judge.say(program, "restores a snapshot");
        this.trueState.restored(program);
        if (program.handle !== undefined) judge.situations.add("a member installs a snapshot");
      },
      elected: (program, term) => {
        this.timerDates.elected(program, term);
        judge.say(program, "leads the cluster");
        this.calm.elections++;
        this.calm.electedAt = scheduler.now;
        this.calm.disturb();
      },
      observed: (program, event) => {
        if (event.kind === "priority") return this.onPriority(program, event);
        if (event.kind.startsWith("backup")) this.backups?.observed(program, event);
        else this.machineState.observed(program, event);
        this.trueState.observed(program, event);
      },
      asked: (program) => {
        this.#halts.asked(program);
        if (program.member !== undefined) this.#covered.asked(program, program.member);
      },
      tap: (program, network) => plan.hasMalformed && sendMalformed(program, network, judge),
      folderOf: (program) => this.trueState.folderOf(program),
      backupsOf: (host, program) => this.backups?.optionsOf(host, program),
      restarted: (program, former) => this.#restarted(program, former),
      hasLateTask: (program) => this.lateTasks.has(program),
      leaving: (program) => this.#leaving(program),
      stopped: (program, error) =>
        judge.expect("members: none stops", false, program, () => `${error}`),
    };
    this.world = new World(plan, scheduler, events, sequel);
    this.calm = new Calm(this.world, this.truth);
    this.calls = new Calls(scheduler, judge, this.calm);
    this.losses = new Losses(this.world, this.calm);
    this.holders = new Holders(scheduler, judge, this.truth, this.calm, this.losses);
    this.trueState = new TrueState(this.world, judge, this.truth);
    this.machineState = new MachineState(this.world, judge, this.truth, this.calm, this.trueState);
    this.timerDates = new TimerDates(this.world, judge, this.calm);
    this.#covered = new CoveredWrites(this.world, judge, this.trueState);
    this.#halts = new Halts(this.world, judge, this.calm, this.trueState);
    this.#leaseTimes = new LeaseTimes(judge, this.truth, this.calm);
    if (plan.backupEveryMs !== undefined)
      this.backups = new ScheduledBackups(this, plan.backupEveryMs, sequel?.last.backups);
    this.truth.onChange = (change) => this.holders.changed(change);
    if (sequel === undefined) return;
    this.truth.inherit(sequel.kept.truth, sequel.kept.index);
    this.#ids = sequel.last.#ids;
    this.machineState.strayedAt = sequel.last.machineState.strayedAt;
  }

  /** The time since this era began. */
  get ageMs(): number {
    return this.now - this.#beganAt;
  }

  get now(): number {
    return this.world.scheduler.now;
  }

  /** A number for a command or a value, unique in the run. */
  nextId(): number {
    return ++this.#ids;
  }

  nameFor(family: Family, { dice }: Program): string {
    const name = dice.pick(NAMES);
    return this.world.has("overlap") ? name : `${family}-${name}`;
  }

  viewOf(keys: Selection): KeyView {
    return this.#view(JSON.stringify(keys), () => KeyView.ofKeys(this.truth, keys));
  }

  mapViewOf(name: string): KeyView {
    return this.#view(`map ${name}`, () => KeyView.ofMap(this.truth, name));
  }

  /** The options that end a call early, or none. */
  limitsFor(program: Program): { readonly timeoutMs?: number; readonly signal?: AbortSignal } {
    const { dice } = program;
    const isHasty = this.world.has("aborts") && dice.chance(25);
    const timeoutMs = isHasty ? dice.spreadWhole(1, 3000) : 5000;
    return { ...((isHasty || dice.chance(30)) && { timeoutMs }), ...this.signalFor(program, 500) };
  }

  /** Sometimes a signal, which sometimes fires within `withinMs`. */
  signalFor(program: Program, withinMs: number): { readonly signal?: AbortSignal } {
    const { dice } = program;
    if (!this.world.has("aborts") || dice.chance(60)) return {};
    const controller = new AbortController();
    if (dice.chance(5)) controller.abort(null);
    else if (dice.chance(70)) program.after(dice.spread(1, withinMs), () => controller.abort(null));
    return { signal: controller.signal };
  }

  /** The signal for a loop: it fires after a while, or when the run is over. */
  loopSignal(program: Program, isLasting = false): AbortSignal {
    const controller = new AbortController();
    const endsAt =
      !isLasting && program.dice.chance(50)
        ? this.now + program.dice.spread(100, 10_000)
        : Number.POSITIVE_INFINITY;
    const look = (): void => {
      if (this.now < endsAt && !this.isOver) return;
      this.ticks.delete(look);
      program.after(0, () => controller.abort(null));
    };
    this.ticks.add(look);
    return controller.signal;
  }

  /**
   * Calls `check` at each tick with what a follower of changes must have seen by then, while all is
   * well. Returns what ends that.
   */
  demand(program: Program, check: (past: Position) => void): () => void {
    const from = this.now + LAG_MS;
    const look = (): void => {
      const isDue = this.now > from && !program.isClosing && program.process.isAlive;
      if (isDue && this.calm.isFor(program, LAG_MS)) check(this.calm.past);
    };
    this.ticks.add(look);
    return () => this.ticks.delete(look);
  }

  tick(): void {
    this.calm.tick();
    this.calls.tick();
    this.holders.tick(this.world.programs);
    this.#leaseTimes.tick();
    this.machineState.tick();
    this.#halts.tick();
    for (const look of this.ticks) look();
  }

  #view(id: string, make: () => KeyView): KeyView {
    const view = this.#views.get(id) ?? make();
    this.#views.set(id, view);
    return view;
  }

  /** A request that is still on its way may get its key later, and keeps it for the TTL. */
  #restarted(program: Program, former: readonly LeaseOwner[]): void {
    const { queues } = this.holders;
    const keys = former.flatMap(({ holder }) => queues.keysOf(holder));
    if (keys.length === 0) return;
    this.demand(program, () => {
      const left = keys.find((key) => queues.nameOf(key) !== undefined)?.key;
      this.judge.expect("lease: ends when its member restarts", !left, program, () => `${left}`);
    });
  }

  #leaving(program: Program): void {
    if (this.calm.isSince(program, program.closingAt)) {
      const all = this.holders.queues.keysOf(program.name).map(({ key }) => key);
      const keys = all.filter((key) => key !== this.lateTasks.get(program)?.key);
      this.judge.expect("close: frees all names", keys.length === 0, program, () => keys.join());
    }
    program.isLeaving = true;
    this.calm.disturb(program);
  }
}
