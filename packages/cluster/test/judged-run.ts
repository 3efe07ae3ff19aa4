/**
 * Several processes that want the same lock, with wrong clocks, a bad network, blocked event loops,
 * machines that sleep and processes that die. A judge sees the true state of the store, and reports
 * each holder that believes too long that it holds the lock.
 */

import { hostPump, NodeClock, Process, Random, Scheduler } from "@holdfast/virtual";
import { NotDone } from "../src/errors.ts";
import { encodeCall } from "../src/machine/call-bytes.ts";
import { machine } from "../src/machine/machine.ts";
import type { MemberMachine } from "../src/member/member-machine.ts";
import type { HeldLease, Lease } from "../src/recipes/lease.ts";
import type { Recipes } from "../src/recipes/recipes.ts";
import { SimulatedPort, SimulatedStore } from "./simulated-store.ts";

const NAME = "order:42";
const QUEUE = { key: Buffer.from("order:42/"), rangeEnd: Buffer.from("order:420") };
const TTL_MS = 5000;
const FAULTS_END_MS = 60_000;
const CALM_MS = 40_000;
const SETTLING_MS = 15_000;
/** After that, nobody wants the lock any more, and all leases have ended. */
const REST_MS = 60_000;
/** A holder whose machine has slept may need this long to notice it. */
const WAKING_MS = 300;
/** Of all clocks, in parts per million. The rule allows for a little more. */
const DRIFT_PPM = 100_000;
const STANDSTILL_PPM = -999_999;

/** The parts of the package that are judged. They may have a bug. */
export interface Judged {
  readonly Recipes: typeof Recipes;
  readonly MemberMachine: typeof MemberMachine;
}

/** Keeps the holders whose writes it has taken. Each write has the lease of its holder. */
const WRITES = machine({
  state: () => ({ holders: [] as number[] }),
  commands: { write: ({ holders }, nth: number) => holders.push(nth) },
});

export interface Outcome {
  /** What was wrong; empty if all was well. */
  readonly problems: readonly string[];
  /** How often the lock was held, and how often a holder lost it. */
  readonly held: number;
  readonly lost: number;
}

interface Machine {
  readonly process: Process;
  readonly clock: NodeClock;
  readonly driftPpm: number;
  readonly port: SimulatedPort;
  readonly random: Random;
  /** How wrong the wall clock is. */
  dateOffsetMs: number;
  noticesAt: number;
}

interface Holder {
  readonly machine: Machine;
  /** Counts the holders. */
  readonly nth: number;
  readonly token: number;
  /** The signal itself. Unlike `lease.signal`, it doesn't look at the clocks when it is read. */
  readonly signal: AbortSignal;
}

export function judgedRun(seed: number, judged: Judged): Promise<Outcome> {
  const scheduler = new Scheduler({ eventsMax: 2_000_000 });
  return scheduler.run(() => new JudgedRun(scheduler, new Random(seed), judged).run(), hostPump);
}

class JudgedRun {
  readonly #scheduler: Scheduler;
  readonly #random: Random;
  readonly #recipes: typeof Recipes;
  readonly #store: SimulatedStore;
  readonly #application: MemberMachine["application"];
  readonly #holders = new Set<Holder>();
  readonly #problems = new Set<string>();
  readonly #database = new Database();
  #users = 0;
  #writes = 0;
  #newestToken = 0;
  #held = 0;
  #lost = 0;

  constructor(scheduler: Scheduler, random: Random, { Recipes, MemberMachine }: Judged) {
    this.#scheduler = scheduler;
    this.#random = random;
    this.#recipes = Recipes;
    const clock = new NodeClock({ scheduler, process: new Process(scheduler), random });
    const member = new MemberMachine({ declared: WRITES, clock, hashSeed: 1 });
    this.#application = member.application;
    this.#store = new SimulatedStore(scheduler, member.store);
    this.#store.speed = 1 + this.#drift() / 1e6;
    this.#store.onChange = () => this.#judge();
  }

  async run(): Promise<Outcome> {
    for (let id = 0; id < 3; id++) void this.#live();
    void this.#disturbLeader();
    await this.#sleep(FAULTS_END_MS);
    const before = this.#held;
    await this.#sleep(CALM_MS);
    this.#expect(this.#held > before, "after the faults, nobody gets the lock");
    await this.#sleep(REST_MS);
    const { count } = this.#queue();
    this.#expect(count === 0, "there are keys of locks that nobody wants any more");
    this.#expect(this.#areWritesInOrder(), "the cluster has taken a write of an earlier holder");
    return { problems: [...this.#problems], held: this.#held, lost: this.#lost };
  }

  /** A machine with several processes, one after the other. */
  async #live(): Promise<void> {
    while (this.#scheduler.now < FAULTS_END_MS) {
      const machine = this.#start();
      for (let user = 0; user < 2; user++) void this.#use(machine, `user-${++this.#users}`);
      const hasCrashed = await this.#disturb(machine);
      if (!hasCrashed) return;
      machine.process.kill();
      for (const holder of this.#holders) {
        if (holder.machine === machine) this.#holders.delete(holder);
      }
      await this.#sleep(this.#between(100, 5000));
    }
  }

  #start(): Machine {
    const scheduler = this.#scheduler;
    const random = this.#random.fork(scheduler.now + this.#random.word());
    const process = new Process(scheduler);
    const driftPpm = this.#drift();
    const skew = { offsetMs: this.#between(0, 1e6), driftPpm };
    const clock = new NodeClock({ scheduler, process, random, skew });
    const port = new SimulatedPort(this.#store, scheduler, process, clock, random);
    const dateOffsetMs = this.#between(0, 1e6);
    return { process, clock, driftPpm, port, random, dateOffsetMs, noticesAt: 0 };
  }

  #open(machine: Machine, holder: string): Recipes {
    const { port, clock, random } = machine;
    return new this.#recipes({
      store: port,
      clock,
      date: () => Math.floor(this.#scheduler.now + machine.dateOffsetMs),
      createController: () => new AbortController(),
      drawLeaseId: () => BigInt(random.word()) * 2n ** 31n + BigInt(random.word()) + 1n,
      holder,
    });
  }

  /** Returns whether the process dies. */
  async #disturb(machine: Machine): Promise<boolean> {
    const { process, clock, driftPpm, port } = machine;
    for (;;) {
      // The wall clock isn't set back in the same moment in which the machine sleeps (locks-3).
      await this.#sleep(this.#between(300, 10_000));
      port.link.latePercent = 0;
      if (this.#scheduler.now >= FAULTS_END_MS) return false;
      const forMs = this.#between(100, 12_000);
      switch (this.#random.below(6)) {
        case 0: {
          process.pause();
          await this.#sleep(forMs);
          process.resume();
          machine.noticesAt = this.#scheduler.now;
          break;
        }
        case 1: {
          process.pause();
          clock.drift(STANDSTILL_PPM);
          await this.#sleep(forMs);
          clock.drift(driftPpm);
          process.resume();
          machine.noticesAt = this.#scheduler.now + WAKING_MS;
          break;
        }
        case 2:
          port.link.cutUntil = this.#scheduler.now + forMs;
          break;
        case 3:
          port.link.latePercent = this.#between(1, 50);
          break;
        case 4:
          machine.dateOffsetMs += this.#between(-10_000, 2000);
          break;
        default:
          if (this.#random.chance(1, 2)) return true;
      }
    }
  }

  async #disturbLeader(): Promise<void> {
    while (this.#scheduler.now < FAULTS_END_MS) {
      // One jump in the life of a lease is what the rule allows for.
      await this.#sleep(this.#between(6000, 12_000));
      if (this.#random.chance(1, 2)) this.#store.jump();
      if (this.#random.chance(1, 2)) continue;
      this.#store.isLed = false;
      await this.#sleep(this.#between(100, 6000));
      this.#store.isLed = true;
    }
  }

  /** A part of the application that takes the lock again and again. */
  async #use(machine: Machine, name: string): Promise<void> {
    const { clock } = machine;
    const recipes = this.#open(machine, name);
    const sleep = (forMs: number) => new Promise<void>((done) => clock.setTimer(forMs, done));
    while (this.#scheduler.now < FAULTS_END_MS + CALM_MS) {
      await sleep(this.#between(0, 3000));
      const patience = new AbortController();
      const timer = clock.setTimer(this.#between(0, 30_000), () => patience.abort());
      const isCalm = this.#scheduler.now > FAULTS_END_MS + SETTLING_MS;
      try {
        const lease = await recipes.lock(NAME, { ttlMs: TTL_MS, signal: patience.signal });
        timer.cancel();
        await this.#hold(machine, lease, sleep);
      } catch (error) {
        this.#expect(error instanceof NotDone, `lock() rejects with ${error}`);
        if (!isCalm) continue;
        this.#expect(patience.signal.aborted, "lock() rejects without a reason");
        await sleep(10);
        const isWaiting = this.#queue().kvs.some(
          ({ value }) => name === Buffer.from(value).toString(),
        );
        this.#expect(!isWaiting, "a wait that was aborted leaves a key");
      }
    }
  }

  async #hold(
    machine: Machine,
    lease: Lease,
    sleep: (forMs: number) => Promise<void>,
  ): Promise<void> {
    const { signal, token } = lease;
    const holder = { machine, signal, token, nth: ++this.#held };
    this.#expect(token > this.#newestToken, "a later holder has a lower token");
    this.#newestToken = token;
    this.#holders.add(holder);
    this.#judge();
    for (let steps = this.#between(1, 40); steps > 0; steps--) {
      // The holder works, unless the lease says that it must not.
      if (lease.signal.aborted) {
        this.#lost++;
        break;
      }
      this.#expect(this.#isFirst(token), "a holder works after a pause, and another may, too");
      this.#write(holder, lease);
      await sleep(this.#between(1, 400));
    }
    await lease[Symbol.asyncDispose]();
    this.#holders.delete(holder);
  }

  /** Late writes are refused: by the database with the token, by the cluster with the lease. */
  #write(holder: Holder, lease: Lease): void {
    const delayMs = this.#random.chance(1, 2) ? 1 : this.#between(1, 20_000);
    this.#scheduler.after(delayMs, () => {
      const isInOrder = this.#database.write(holder);
      this.#expect(isInOrder, "the database has taken a write of an earlier holder");
      const { key } = lease as HeldLease;
      const guard = { key, token: holder.token };
      const call = { name: "write", input: holder.nth, date: 0, version: 1, holder: guard };
      const application = this.#application;
      application.apply(encodeCall(call), { index: ++this.#writes, term: 1, time: 0 });
    });
  }

  /** The signal must have fired before the key is gone, unless the process couldn't run. */
  #judge(): void {
    for (const { machine, signal, token } of this.#holders) {
      const canKnow = !machine.process.isPaused && this.#scheduler.now > machine.noticesAt;
      if (!canKnow || signal.aborted) continue;
      this.#expect(
        this.#isFirst(token),
        "the signal of a holder hasn't fired, and another may hold",
      );
    }
  }

  #areWritesInOrder(): boolean {
    const { holders } = this.#application.state as ReturnType<typeof WRITES.state>;
    return holders.length > 0 && holders.every((nth, at) => nth >= (holders[at - 1] ?? 0));
  }

  #isFirst(token: number): boolean {
    const [first] = this.#queue().kvs;
    return first?.createRevision === token;
  }

  #queue() {
    const order = { sortTarget: "create", sortOrder: "ascend" } as const;
    const response = this.#store.machine.store.range({ ...QUEUE, ...order });
    if ("kind" in response) throw new Error("The range was refused");
    return response;
  }

  #expect(isWell: boolean, problem: string): void {
    if (!isWell) this.#problems.add(problem);
  }

  #sleep(forMs: number): Promise<void> {
    return new Promise((resolve) => this.#scheduler.after(forMs, resolve));
  }

  /** Mostly as wrong as a clock may be. */
  #drift(): number {
    return this.#random.chance(3, 4) ? (this.#random.below(3) - 1) * DRIFT_PPM : 0;
  }

  #between(low: number, high: number): number {
    return low + this.#random.below(high - low + 1);
  }
}

/** Has one row, and refuses a write whose token is lower than that of the last one. */
class Database {
  #last = { token: 0, nth: 0 };

  /** Returns false if it has taken a write of an earlier holder after one of a later holder. */
  write(holder: Pick<Holder, "token" | "nth">): boolean {
    if (holder.token < this.#last.token) return true;
    const isInOrder = holder.nth >= this.#last.nth;
    this.#last = holder;
    return isInOrder;
  }
}
