/**
 * Takes unlike workers through kills and reloads, beside clients, scripts and blocking jobs. After
 * each step the service must come back, which means that every worker and client gets a write
 * through.
 *
 * The seed decides the traits and the steps, but not which process wins a race. So the journal of a
 * failed run says what each process was.
 */

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { printLine } from "@holdfast/cli";
import { sleep } from "@holdfast/testkit";
import { PREVIOUS_RELEASE } from "../../../checkout.ts";
import { hasNewestFormat } from "../../../upgrade/format-switch.ts";
import type { Scene } from "../../scene.ts";
import { savedWrites } from "../saved-writes.ts";
import { type Fleet, nameOf, type Process } from "./fleet.ts";
import { Dice, drawTraits, OF_CLIENT, type Traits } from "./traits.ts";

const WORKERS = 4;
const CLIENTS = 2;
const STEPS_PER_CHECK = 25;

export class Turmoil {
  readonly #scene: Scene;
  readonly #fleet: Fleet;
  readonly #dice: Dice;
  /** Workers of the previous release come and go during the first half of the steps. */
  #isUpgrading = true;

  constructor(scene: Scene, fleet: Fleet, seed: number) {
    this.#scene = scene;
    this.#fleet = fleet;
    this.#dice = new Dice(seed);
  }

  /** Each step kills or reloads at least one worker or client. */
  async run(steps: number): Promise<void> {
    await this.#check("four workers and two clients start", () => this.#found());
    for (let done = 0; done < steps; done += STEPS_PER_CHECK) {
      const count = Math.min(STEPS_PER_CHECK, steps - done);
      this.#isUpgrading = done + count <= steps / 2;
      await this.#check(`kills and reloads ${done + 1} to ${done + count}`, () =>
        this.#shake(count),
      );
      if (done % (2 * STEPS_PER_CHECK) !== 0) continue;
      await this.#check("a job that blocks for 12 s costs the others nothing", () => this.#dump());
      await this.#check("a user who can't read the data is refused", () => this.#letStrangerTry());
    }
    await this.#check("a stop saves all writes", () => this.#stop());
  }

  async #check(what: string, work: () => Promise<void>): Promise<void> {
    const { journal } = this.#fleet;
    const from = journal.notes.length;
    await this.#scene.check(`unlike workers: ${what}`, async () => {
      try {
        await work();
      } finally {
        // A broken promise says more than the wait that has failed because of it.
        journal.check();
        this.#checkClients();
      }
    });
    const kinds = ["hosts", "acknowledged", "rejected", "unknown", "entered", "lost"] as const;
    printLine(
      `      ${kinds.map((kind) => `${journal.of(kind, from).length} ${kind}`).join(", ")}`,
    );
  }

  #checkClients(): void {
    const hosts = this.#fleet.journal.pidsOf("hosts");
    for (const one of this.#fleet.started.filter(({ traits }) => traits.isClient)) {
      assert.ok(!hosts.includes(one.id), `${nameOf(one)} has run the member`);
    }
  }

  #start(kind: Traits["kind"], changes: Partial<Traits> = {}): Process {
    // Once the newest format has begun, the previous release can't run the member any more.
    const mayBeOld = this.#isUpgrading && !hasNewestFormat(join(this.#fleet.volume, "data"));
    return this.#fleet.start({ ...drawTraits(this.#dice, kind, mayBeOld), ...changes });
  }

  /** The first worker makes the directory, and so decides who owns it. A client waits for that. */
  async #found(): Promise<void> {
    this.#start("worker", OF_CLIENT);
    this.#start("worker", { user: "service", release: PREVIOUS_RELEASE });
    await this.#untilAllWrite();
    await this.#refill();
  }

  async #refill(): Promise<void> {
    while (this.#fleet.workers.length < WORKERS) this.#start("worker");
    while (this.#fleet.clients.length < CLIENTS) this.#start("worker", OF_CLIENT);
    await this.#untilAllWrite();
  }

  async #untilAllWrite(): Promise<void> {
    const { journal, workers, clients } = this.#fleet;
    const from = journal.notes.length;
    for (const worker of [...workers, ...clients]) {
      const writes = (): boolean => journal.pidsOf("acknowledged", from).includes(worker.id);
      await this.#fleet.until(`${nameOf(worker)} writes`, writes);
    }
  }

  async #shake(count: number): Promise<void> {
    const fleet = this.#fleet;
    const steps: readonly (() => Promise<void>)[] = [
      async () => await fleet.kill(await this.#host()),
      () => fleet.kill(this.#dice.pick(fleet.workers)),
      () => this.#killSuccessor(),
      async () => await this.#reload(await this.#host()),
      () => this.#reload(this.#dice.pick(fleet.workers)),
      () => this.#reload(this.#dice.pick(fleet.workers)),
      () => this.#restartBesideScript(),
      () => fleet.kill(this.#dice.pick(fleet.clients)),
    ];
    // An era begins with a deployment, which replaces the workers of the last era.
    const former = [...fleet.clients, ...fleet.workers];
    for (let nth = 0; nth < count; nth++) {
      const oldest = former.shift();
      await sleep(this.#dice.below(300));
      if (oldest !== undefined) await this.#reload(oldest);
      else if (this.#dice.oneIn(3)) await this.#besideAnyScript(this.#dice.pick(steps));
      else await this.#dice.pick(steps)();
      await this.#refill();
    }
  }

  /** The host may be a script. */
  async #host(): Promise<Process> {
    await this.#fleet.until("a process runs the member", () => this.#fleet.host !== undefined, 2);
    return this.#fleet.host ?? assert.fail("The host has gone");
  }

  async #killSuccessor(): Promise<void> {
    await this.#fleet.kill(await this.#host());
    const successor = await this.#host();
    await sleep(this.#dice.below(50));
    await this.#fleet.kill(successor);
  }

  /** As pm2 does, this starts the new worker before it stops the old one. */
  async #reload(old: Process): Promise<void> {
    this.#start("worker", old.traits.isClient ? OF_CLIENT : {});
    await this.#untilAllWrite();
    await this.#fleet.stop(old);
  }

  #besideAnyScript(step: () => Promise<void>): Promise<void> {
    return this.#besideScript(step, this.#dice.oneIn(3) ? OF_CLIENT : {});
  }

  async #besideScript(step: () => Promise<void>, changes: Partial<Traits> = {}): Promise<void> {
    const fleet = this.#fleet;
    // A second crasher would wait forever for the lock of the first.
    const isLockFree = fleet.running.every(({ traits }) => traits.kind !== "crasher");
    const script = this.#start(this.#dice.oneIn(4) && isLockFree ? "crasher" : "script", changes);
    await fleet.until(`${nameOf(script)} is done`, () => script.program.stdout.includes("done"));
    await step();
    if (!fleet.running.includes(script)) return;
    await (script.traits.kind === "crasher" ? fleet.kill(script) : fleet.stop(script));
  }

  /** While the service is down, a script runs the member by itself, and leaves its files. */
  async #restartBesideScript(): Promise<void> {
    const fleet = this.#fleet;
    const isKilled = this.#dice.oneIn(2);
    await Promise.all(fleet.workers.map((one) => (isKilled ? fleet.kill(one) : fleet.stop(one))));
    const isBackFirst = this.#dice.oneIn(2);
    await this.#besideScript(async () => (isBackFirst ? await this.#refill() : undefined), {
      hasMachine: true,
    });
  }

  async #dump(): Promise<void> {
    const { journal, volume } = this.#fleet;
    // A schedule stays with the worker that has run it last, so the host first runs it alone.
    const host = await this.#host();
    const others = this.#fleet.workers.filter((one) => one !== host);
    await Promise.all(others.map((one) => this.#fleet.stop(one)));
    await this.#untilTicksRun(2);
    await this.#refill();
    // The host can leave the job only to workers that it has seen declare it.
    await this.#untilTicksRun(5);
    const from = journal.notes.length;
    writeFileSync(join(volume, "large"), "");
    await this.#fleet.until("the job has run", () => journal.of("unblocked", from).length > 0);
    await this.#untilAllWrite();
    const [blocker] = journal.pidsOf("blocks", from);
    const harm = (["lost", "rejected", "unknown"] as const)
      .flatMap((kind) => journal.of(kind, from))
      .filter(({ pid }) => pid !== blocker);
    assert.deepEqual(harm, [], `Process ${blocker} has blocked, and others have paid for it`);
  }

  /** Waits until the frequent job has run for a time that is this many seconds from now. */
  #untilTicksRun(seconds: number): Promise<void> {
    const { journal } = this.#fleet;
    const [from, dueAt] = [journal.notes.length, Date.now() + 1000 * seconds];
    return this.#fleet.until("the schedule is up to date", () =>
      journal.of("ran", from).some(({ values }) => Number(values[0]) >= dueAt),
    );
  }

  /** Without TLS the port is open to all, but a stranger must not learn it from the directory. */
  async #letStrangerTry(): Promise<void> {
    const stranger = this.#start("script", { user: "stranger" });
    assert.match(await this.#fleet.refusalOf(stranger), /EACCES|permission/i);
    await this.#untilAllWrite();
  }

  async #stop(): Promise<void> {
    const fleet = this.#fleet;
    await this.#untilTicksRun(0);
    await Promise.all(fleet.clients.map((one) => fleet.stop(one)));
    await Promise.all(fleet.workers.map((one) => fleet.stop(one)));
    fleet.journal.checkWrites(await savedWrites(join(fleet.volume, "data")));
  }
}
