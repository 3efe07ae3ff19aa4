/** The backups that members write by themselves: faults of their targets, and what they contain. */

import { encodeChunksFor, type MachineEvent, STATE } from "@holdfast/library";
import type { HostedBackups } from "@holdfast/member";
import { crc32, numberOf, type Stored } from "@holdfast/replica";
import type { Dice } from "@holdfast/sim";
import { SimDisk } from "@holdfast/virtual";
import type { Calm } from "../checks/calm.ts";
import type { Judge } from "../checks/judge.ts";
import type { MachineState } from "../checks/machine-state.ts";
import type { TrueState } from "../checks/true-state.ts";
import type { Truth } from "../checks/truth.ts";
import type { Member } from "../world/member.ts";
import type { Program } from "../world/program.ts";
import type { Host, World } from "../world/world.ts";
import { BackupTarget, stateIn } from "./backup-target.ts";

const FAILING = ["list", "open", "create", "read", "write", "sync", "sync-directory"] as const;
/** About the operations of one backup, on the target and on the list in the data directory. */
const OPERATIONS = 35;
/** A backup that fails has begun within this time. */
const ATTEMPT_MS = 10_000;

/** The parts of an era's scene that this needs. */
interface Scene {
  readonly world: World;
  readonly judge: Judge;
  readonly truth: Truth;
  readonly calm: Calm;
  readonly machineState: MachineState;
  readonly trueState: TrueState;
  readonly ticks: Set<() => void>;
  readonly now: number;
  readonly ageMs: number;
}

/** What a process had, by its own clock, and what the cluster had applied by then. */
interface Seen {
  readonly localMs: number;
  readonly index: number;
  readonly now: number;
}

export class ScheduledBackups {
  /** For the operator. */
  newest: { disk: SimDisk; stored: Stored; truth: Truth; restores: number } | undefined;
  readonly #scene: Scene;
  readonly #everyMs: number;
  readonly #dice: Dice;
  /** By the number of the member. */
  readonly #targets: Map<number, BackupTarget>;
  /** The machines that have had a process in this era, and whether it had lost its disk before. */
  readonly #retired = new Map<number, boolean>();
  /** What counts as data, after each entry. */
  readonly #data = new Map<number, string>();
  /** The part of that data in which no fault and no upgrade makes members differ. */
  readonly #sharedData = new Map<number, string>();
  /** The machine's state and timers, which can change and change back. */
  readonly #states = new Map<number, string>();
  readonly #seen = new WeakMap<Program, Seen[]>();
  readonly #written = new Map<string, Stored>();
  /** A backup may succeed there before the fault takes effect. */
  #faulty: BackupTarget | undefined;
  #healedAt = Number.POSITIVE_INFINITY;

  constructor(scene: Scene, everyMs: number, earlier: ScheduledBackups | undefined) {
    this.#scene = scene;
    this.#everyMs = everyMs;
    this.#dice = scene.world.dice.fork("backups");
    this.#targets = earlier === undefined ? new Map() : earlier.#targets;
    scene.ticks.add(() => this.#tick());
    scene.judge.spawn(this.#disturb());
  }

  /** The options of a process that starts. */
  optionsOf(host: Host, program: Program): HostedBackups {
    const scene = this.#scene;
    const target = this.#targets.get(host.node) ?? new BackupTarget(scene.world, scene.judge);
    target.haveSameData = (one, other) => this.#haveSameData(one, other);
    const isRetired = scene.world.retired.has(host.node);
    if (this.#retired.get(host.node) !== isRetired) target.disown();
    this.#retired.set(host.node, isRetired);
    this.#targets.set(host.node, target);
    const keep = host.keep === "all" ? "all" : this.#dice.pick(["none", "some"] as const);
    const disk = target.attach(program, keep, (one) => this.#named(program, target, one));
    const before = target.keep;
    target.keep = this.#dice.between(1, 3);
    if (target.keep < before && scene.ageMs < scene.world.plan.faultsMs) this.#fillAtStart(target);
    return { target: disk, pathOf: (name) => name, everyMs: this.#everyMs, keep: target.keep };
  }

  /** For each entry, when it is first applied. */
  applied({ state, store, machine }: Member, index: number): void {
    if (this.#data.has(index)) return;
    const { timers, agreed, savedVersion } = machine.application;
    const crc = [...encodeChunksFor(state, STATE)].reduce((sum, chunk) => crc32(chunk, sum), 0);
    const ofStore = [store.revision, JSON.stringify([store.auth.state, store.alarms])];
    this.#states.set(index, `${crc} ${timers.digest}`);
    this.#sharedData.set(index, [state.lines.length, ...ofStore].join());
    this.#data.set(index, [crc, timers.digest, agreed?.version, savedVersion, ...ofStore].join());
  }

  observed(program: Program, { kind, text }: MachineEvent): void {
    const { judge, calm } = this.#scene;
    const target = this.#targets.get(program.node);
    judge.say(program, text);
    const unusable = /^can't use (\S+):/.exec(text)?.[1];
    if (unusable !== undefined) target?.warned(unusable);
    if (text.includes("; make space for a backup")) target?.checkCleared(program);
    const isSpared = target !== this.#faulty && !target?.wasDisturbed && !target?.isFullSinceStart;
    const isWell = calm.isFor(program, ATTEMPT_MS) && isSpared;
    const isWrong = kind === "backup-failed" && isWell && text.startsWith("can't back up");
    const isKept = !isWrong || judge.excuses("backup-of-other-state", !this.#isComparable);
    judge.expect("members: no false alarm", isKept, program, () => text);
  }

  /** Resolves at some operation of this member's next backup, or after two intervals. */
  atOperation({ node, disk }: Host): Promise<void> {
    const target = this.#targets.get(node);
    let left = this.#dice.between(1, OPERATIONS);
    return new Promise((resolve) => {
      this.#scene.world.scheduler.after(2 * this.#everyMs, resolve);
      if (target === undefined || disk === undefined) return;
      target.onOperation = () => {
        if (--left === 0) resolve();
      };
      disk.beforeOperation = (_count, _operation, name) => {
        if (name.startsWith("backups.")) target.onOperation?.();
        return undefined;
      };
    });
  }

  /** A member that hasn't had a backup succeed since the faults of the targets have ended. */
  get lacking(): string | undefined {
    for (const { program, member } of this.#scene.world.members) {
      const { failure } = member.parts?.port.backups?.status ?? {};
      const { savedVersion, agreed } = member.machine.application;
      // The run may end amid a rollout.
      if (savedVersion > (agreed?.version ?? savedVersion)) continue;
      const isDone =
        failure === undefined && (this.#currentAt(program)?.now ?? 0) >= this.#healedAt;
      if (!isDone) return `${program.name}: ${failure}`;
    }
    return undefined;
  }

  #haveSameData(one: Stored, other: Stored): boolean {
    const all = this.#isComparable ? this.#data : this.#sharedData;
    const data = all.get(one.meta.index);
    return one.clusterId === other.clusterId && data === all.get(other.meta.index);
  }

  /** Members that differ, or have converted their states alone, have other data than the first. */
  get #isComparable(): boolean {
    const { machineState, world, now } = this.#scene;
    return machineState.strayedAt > now && world.plan.upgrade !== "alone";
  }

  /** These faults leave the cluster calm, so the other checks show that nothing else suffers. */
  async #disturb(): Promise<void> {
    const { clock, plan } = this.#scene.world;
    const dice = this.#dice;
    while (this.#scene.ageMs < plan.faultsMs) {
      await clock.sleep(dice.between(0, 3000));
      const target = this.#targets.get(dice.between(1, plan.members));
      if (target === undefined) continue;
      const { disk } = target;
      const faults = [
        () => disk.faults.fill(disk.usedBytes() + dice.between(0, 300)),
        () => disk.faults.hang(),
        () => {
          const operation = dice.pick(FAILING);
          target.isUnreadable = operation === "open" || operation === "read";
          disk.faults.failNext(operation, "io", dice.between(1, 3), dice.between(0, 2));
        },
        () => target.damage(),
        () => target.copy(),
        () => (target.isGarbling = true),
      ];
      target.wasDisturbed = true;
      this.#faulty = target;
      dice.pick(faults)();
      await clock.sleep(dice.between(0, 3000));
      target.wasDisturbed = true;
      target.isGarbling = false;
      target.isUnreadable = false;
      disk.faults.heal();
      this.#faulty = undefined;
    }
    this.#healedAt = this.#scene.now;
  }

  /** The operator has lowered `keep` because the volume is full. Its newest file may be damaged. */
  #fillAtStart(target: BackupTarget): void {
    if (target.isFullSinceStart) return;
    const fault = target.disk.faults.fill(target.disk.usedBytes());
    target.isFullSinceStart = true;
    if (this.#dice.chance(50)) target.damage();
    this.#scene.world.scheduler.after(2 * this.#everyMs, () => {
      fault.lift();
      target.isFullSinceStart = false;
      target.wasDisturbed = true;
    });
  }

  #named(program: Program, target: BackupTarget, stored: Stored): void {
    const { judge, truth, trueState, world } = this.#scene;
    const { name, meta } = stored;
    this.#written.set(name, stored);
    const { last, disk } = target;
    if (last !== undefined && !target.wasDisturbed) {
      const isNew = this.#data.get(last.meta.index) !== this.#data.get(meta.index);
      // The state may have changed and changed back. The earlier file must then go (restore-4).
      const { application, agreement } = program.member?.machine ?? {};
      const since = { index: last.meta.index, term: Number.POSITIVE_INFINITY };
      const mayHaveReturned =
        !application?.isUnused && agreement?.lastWrite.isAfter(since) !== false;
      const detail = (): string => `entries ${last.meta.index} and ${meta.index}`;
      judge.expect(
        "backups: none equals the one before",
        isNew ||
          mayHaveReturned ||
          target.isDamaged(last) ||
          judge.excuses("backup-after-repair", !this.#isComparable),
        program,
        detail,
      );
    }
    const bytes = disk.bytesOf(name);
    // If the others have lost their votes, the state of the last voter is that of the majority.
    const isOnlyVoter = meta.members?.voters.map(numberOf).join() === String(program.node);
    const check = (state: { stray: number } | undefined): void => {
      const { snapshotEvery, differences } = world.plan;
      const maySpread = trueState.isOverrun || snapshotEvery > 0 || differences !== undefined;
      const isTrue = (state?.stray ?? 0) === 0 || trueState.isChosen;
      const isKept = isTrue || judge.excuses("wrong-majority", maySpread || isOnlyVoter);
      judge.expect("backups: have the state of the majority", isKept, program, () => name);
    };
    judge.spawn(stateIn(bytes).then(check));
    const copy = new SimDisk({ random: () => 0 });
    copy.state.create(name).write(0, bytes);
    this.newest = { disk: copy, stored, truth, restores: 0 };
  }

  #tick(): void {
    const { world, truth, judge, now } = this.#scene;
    for (const { program, member } of world.members) {
      const seen = this.#seen.get(program) ?? [];
      this.#seen.set(program, seen);
      seen.push({ localMs: program.clock.now(), index: truth.index, now });
      const file = this.#written.get(member.parts?.port.backups?.status.file ?? "");
      const then = this.#currentAt(program);
      if (file === undefined || then === undefined) continue;
      const all = this.#isComparable ? this.#data : this.#sharedData;
      const data = all.get(file.meta.index);
      const isCurrent = [...all].some(([at, one]) => at >= then.index && one === data);
      const detail = (): string => `${file.name} lacks entries up to ${then.index}`;
      judge.expect("backups: the age is true", isCurrent, program, detail);
      // Another backup may have a state from in between, and a restore takes the highest index.
      const state = this.#states.get(file.meta.index);
      const isPassed = ([at, one]: [number, string]): boolean =>
        at > file.meta.index && at <= then.index && one !== state;
      const isNewest = !this.#isComparable || ![...this.#states].some(isPassed);
      judge.expect("backups: no outdated state has a higher index", isNewest, program, detail);
    }
  }

  /** The last tick before the time at which this process says that its backup was current. */
  #currentAt(program: Program): Seen | undefined {
    const { file, ageMs = 0 } = program.member?.parts?.port.backups?.status ?? {};
    const claimedMs = program.clock.now() - ageMs - 1;
    const seen = file === undefined ? undefined : this.#seen.get(program);
    return seen?.findLast(({ localMs }) => localMs < claimedMs);
  }
}
