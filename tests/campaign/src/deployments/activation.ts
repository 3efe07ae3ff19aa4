/** A deployment releases versions with manual activation, and takes some back (application-21). */

import { ClientPort, ClusterHandle, NotDone, Unknown } from "@holdfast/library";
import { BackupVolume } from "./backup-volume.ts";
import { isComplete } from "./episodes.ts";
import {
  FIRST_JOURNAL,
  type Journal,
  type JournalHandle,
  type Line,
  nextJournal,
  versionOf,
} from "./journal.ts";
import type { Rollout } from "./plan.ts";
import { dialerTo, type Pod, type PodProgram } from "./pod.ts";
import type { Deployment, Stage } from "./stage.ts";

const PATIENT = { timeoutMs: 120_000 };
/** By then, the others have noticed that a member is cut off. */
const NOTICE_MS = 3000;
const ATTEMPTS_MAX = 100;

export class Activation {
  readonly #stage: Stage;
  readonly #own: Deployment;
  readonly #volume = new BackupVolume();
  /** The members whose code lacks the option. At least one member has it. */
  readonly #automatic: readonly number[];
  /** The code of each member from its next start on. Default: `#active`. */
  readonly #code = new Map<number, Journal>();
  /** The versions whose switch each process has logged. */
  readonly #logged = new Map<Pod, number[]>();
  /** For the versions that have the logic of an earlier one. */
  readonly #logic = new Map<number, number>();
  #acknowledged = new Map<number, Line>();
  #active: Journal;
  /** The highest version that may run, because a call to activate it may have taken effect. */
  #allowed: number;
  #lastId = 0;

  constructor(stage: Stage) {
    const { dice, plan } = stage;
    const own = stage.deployments[1];
    this.#stage = stage;
    this.#own = own;
    this.#automatic = dice.shuffled(own.numbers).filter((_, at) => at > 0 && dice.chance(30));
    this.#active = dice.chance(30) ? nextJournal(FIRST_JOURNAL) : FIRST_JOURNAL;
    this.#allowed = versionOf(this.#active);
    own.podOptions = { programOf: (pod) => this.#programOf(pod) };
    if (plan.rollouts?.includes("restore") !== true) return;
    own.backupsOf = ({ program }) => {
      const target = this.#volume.mountIn(program, () => {});
      return { target, pathOf: String, everyMs: 5000, keep: 2, restore: true };
    };
  }

  async begin(): Promise<void> {
    await this.#settle();
    await this.#checkData();
  }

  async play(rollout: Rollout): Promise<void> {
    const { dice, judge } = this.#stage;
    const old = this.#active;
    const next = nextJournal(old);
    const newest = dice.chance(30) ? nextJournal(next) : next;
    judge.say(undefined, `${rollout}: from version ${versionOf(old)} to ${versionOf(newest)}`);
    await this.#deploy(newest);
    await this.#wait(newest);
    if (rollout === "back") await this.#goBack(newest);
    else if (rollout === "restore") await this.#restore();
    else {
      // A member without the option doesn't say which older versions it has.
      const target = this.#automatic.length === 0 ? dice.pick([next, newest]) : newest;
      await this.#activate(target);
      if (target !== newest) await this.#deploy(target);
      if (rollout === "late") await this.#goBackLate(old);
    }
    await this.#checkData();
  }

  #programOf(pod: Pod): PodProgram {
    const { dice, judge } = this.#stage;
    const code = this.#code.get(pod.number) ?? this.#active;
    const logged: number[] = [];
    this.#logged.set(pod, logged);
    return {
      options: {
        declared: this.#automatic.includes(pod.number)
          ? { ...code, activation: "automatic" }
          : code,
        observe: ({ kind, subject, text }) => {
          judge.say(pod.program, text);
          if (kind === "differs") judge.threw(new Error(text));
          if (kind !== "upgraded") return;
          logged.push(Number(subject));
          this.#checkAllowed(Number(subject), pod);
        },
      },
      knobs: dice.chance(60) ? { snapshotEveryEntries: dice.between(10, 40) } : {},
      probe: {},
      onMachine: () => {},
      run: () => judge.spawn(this.#keepWriting(pod, `write${versionOf(code)}`)),
    };
  }

  async #keepWriting(pod: Pod, newCommand: string): Promise<void> {
    const { program } = pod;
    const calls = handleOf(pod).with({ timeoutMs: 1000 }).do;
    for (;;) {
      await program.sleep(program.dice.between(100, 2500));
      const write = (program.dice.chance(25) && calls[newCommand]) || calls.write;
      await this.#outcomeOf(this.#write(pod, write));
    }
  }

  async #write(pod: Pod, write: (id: number) => Promise<Line>): Promise<void> {
    const [id, lowest] = [++this.#lastId, versionOf(this.#active)];
    const line = await write(id);
    const [running, logic] = line;
    this.#acknowledged.set(id, line);
    this.#checkAllowed(running, pod);
    const isRight = running >= lowest && logic === (this.#logic.get(running) ?? running);
    const check = "activation: the active version runs";
    this.#stage.judge.expect(check, isRight, pod.program, () => `${line}, after ${lowest}`);
  }

  #checkAllowed(version: number, { program }: Pod): void {
    const check = "activation: no switch without a call";
    this.#stage.judge.expect(check, version <= this.#allowed, program, () => `${version} runs`);
  }

  /** Restarts the members one by one. Before the last one, an activation must be refused. */
  async #deploy(code: Journal): Promise<void> {
    const { dice } = this.#stage;
    const order = dice.shuffled(this.#own.numbers);
    for (const number of order) {
      if (number === order.at(-1) && code !== this.#active) await this.#tooEarly(code);
      this.#code.set(number, code);
      this.#stage.stop(this.#own, number);
      await this.#settle();
    }
  }

  /** All members run the new code for a while. One of them may be replaced by an empty one. */
  async #wait(code: Journal): Promise<void> {
    const stage = this.#stage;
    const own = this.#own;
    await stage.disturb(own, stage.dice.between(1000, 4000));
    await this.#settle();
    if (own.numbers.length > 1 && stage.dice.chance(25)) {
      const { number } = this.#anyPod();
      stage.stop(own, number);
      own.disks.delete(number);
      await this.#settle();
    }
    await this.#awaitStatus(code);
  }

  /** A member may be rolled back while it is cut off, so that the others don't hear of it. */
  async #goBack(from: Journal): Promise<void> {
    const stage = this.#stage;
    if (this.#own.numbers.length > 1 && stage.dice.chance(50)) {
      const { number } = this.#anyPod();
      this.#code.set(number, this.#active);
      const { network } = stage.start(this.#own, number);
      network.cut = "both";
      await stage.clock.sleep(NOTICE_MS);
      await this.#tooEarly(from);
      network.cut = "none";
      await this.#settle();
    }
    await this.#deploy(this.#active);
  }

  /** The new code writes a backup, all disks are lost, and the old code restores that backup. */
  async #restore(): Promise<void> {
    const [stage, own, volume] = [this.#stage, this.#own, this.#volume];
    const [kept, mark] = [new Map(this.#acknowledged), ++this.#lastId];
    await handleOf(this.#anyPod()).kv.put("mark", `mark-${mark}!`, PATIENT);
    await stage.until("restore: backups are written", stage.settleMs, own, () =>
      volume.sound.some((file) => volume.countIn(file, "mark") === mark),
    );
    for (const number of own.numbers) stage.stop(own, number);
    own.disks.clear();
    this.#code.clear();
    this.#acknowledged = kept;
    await this.#settle();
  }

  async #goBackLate(old: Journal): Promise<void> {
    const [stage, own] = [this.#stage, this.#own];
    const { number } = this.#anyPod();
    let message = "";
    own.excuses = (stopped, error) => {
      message = String(error);
      return stopped === number;
    };
    this.#code.set(number, old);
    stage.stop(own, number);
    stage.complete(own);
    await stage.until("activation: a late rollback names the remedy", stage.settleMs, own, () =>
      /newer code again.*old logic under a higher number/.test(message),
    );
    stage.stop(own, number);
    own.excuses = undefined;
    this.#code.set(number, this.#active);
    await this.#settle();
    const remedy = nextJournal(this.#active, old);
    this.#logic.set(versionOf(remedy), this.#logic.get(versionOf(old)) ?? versionOf(old));
    await this.#deploy(remedy);
    await this.#awaitStatus(remedy);
    await this.#activate(remedy);
  }

  async #tooEarly(code: Journal): Promise<void> {
    const outcome = await this.#callActivate(code, 500);
    // A call whose outcome is unknown must have ended before all members have the version.
    if (outcome === "unknown") await this.#stage.clock.sleep(NOTICE_MS);
  }

  async #activate(code: Journal): Promise<void> {
    const stage = this.#stage;
    const { dice, judge, clock } = stage;
    const [version, witnesses] = [versionOf(code), [...this.#own.pods.values()]];
    const fault = stage.disturb(this.#own, dice.between(200, 4000)).then(() => this.#settle());
    let outcome = "failed";
    for (let tries = 0; outcome !== "ok" && tries < ATTEMPTS_MAX; tries++) {
      await clock.sleep(dice.between(0, 1000));
      const before = this.#allowed;
      this.#allowed = version;
      outcome = await this.#callActivate(code, dice.pick([10, 20, 2000]));
      if (outcome === "failed") this.#allowed = before;
    }
    judge.expect("activation: the active version runs", outcome === "ok", undefined, () => outcome);
    this.#active = code;
    await fault;
    await this.#checkData();
    for (const pod of witnesses.filter(({ program }) => program.process.isAlive)) {
      const times = this.#logged.get(pod)?.filter((one) => one === version).length;
      judge.expect("activation: the switch is logged", times === 1, pod.program, () => `${times}`);
    }
  }

  /** Calls a member, or a client in its process. That process may be paused or killed meanwhile. */
  async #callActivate(code: Journal, timeoutMs: number): Promise<keyof Stage["operations"]> {
    const { dice, clock, judge } = this.#stage;
    const { parts, program } = this.#own.pods.get(dice.pick(this.#own.numbers)) ?? {};
    if (parts === undefined || program === undefined || program.process.isQueueing) return "failed";
    const { platform } = program;
    const link = { members: ["local:1"], dialer: dialerTo(parts.port), clock: program.clock };
    const port = dice.chance(50) ? new ClientPort({ ...link, random: () => 0.5 }) : undefined;
    const client =
      port && new ClusterHandle({ port, platform, machine: code, close: () => port.close() });
    const call = (client ?? parts.handle).activate(versionOf(code), { timeoutMs });
    const late = clock.sleep(timeoutMs + NOTICE_MS).then(() => "unknown" as const);
    const outcome = await Promise.race([
      this.#outcomeOf(call.finally(() => client?.close())),
      late,
    ]);
    judge.say(program, `activates ${versionOf(code)}${client ? " by a client" : ""}: ${outcome}`);
    return outcome;
  }

  async #outcomeOf(call: Promise<void>): Promise<keyof Stage["operations"]> {
    const outcome = await call.then(
      () => "ok" as const,
      (error: unknown) => {
        if (error instanceof NotDone) return "failed" as const;
        if (error instanceof Unknown) return "unknown" as const;
        throw error;
      },
    );
    this.#stage.operations[outcome]++;
    return outcome;
  }

  #awaitStatus(code: Journal): Promise<void> {
    const [stage, own] = [this.#stage, this.#own];
    return stage.until("activation: the status shows what waits", stage.settleMs, own, () =>
      own.open.every(({ member }) => {
        const { running, waiting, members = {} } = member.application.versions ?? {};
        const hasAll = own.numbers.every((one) => members[one] === versionOf(code));
        return hasAll && running === versionOf(this.#active) && waiting === versionOf(code);
      }),
    );
  }

  async #checkData(): Promise<void> {
    for (const pod of this.#own.pods.values()) {
      const calls = handleOf(pod).with(PATIENT);
      await this.#write(pod, calls.do.write);
      const expected = [...this.#acknowledged];
      const { lines, upgrades } = await calls.ask.all();
      const wrong = expected.find(([id, line]) => String(lines.get(id)) !== String(line));
      const isConverted =
        String([1, ...upgrades]) ===
        String(Array.from({ length: versionOf(this.#active) }, (_, at) => at + 1));
      const detail = (): string => `upgrades ${upgrades}; wrong line: ${wrong}`;
      this.#stage.judge.expect(
        "activation: the data is whole",
        isConverted && !wrong,
        pod.program,
        detail,
      );
    }
  }

  #settle(): Promise<void> {
    const [stage, own] = [this.#stage, this.#own];
    stage.complete(own);
    return stage.until("deployments: all members vote in the end", stage.settleMs, own, () =>
      isComplete(own),
    );
  }

  #anyPod(): Pod {
    return this.#stage.dice.pick([...this.#own.pods.values()]);
  }
}

function handleOf({ parts }: Pod): JournalHandle {
  return parts?.handle as unknown as JournalHandle;
}
