/** The episode in which the workers share a directory, so their host leaves the runs to others. */

import { assert } from "@holdfast/raft";
import { DATE_MS } from "../world/program.ts";
import { programOf } from "../world/scripted-cluster.ts";
import type { Host } from "../world/world.ts";
import { type Attempt, NAME, type Schedule, type Task } from "./schedule.ts";
import type { Sharing } from "./sharing.ts";

const EVERY_MS = 2000;
/** A run begins within this time if no process has to stand by or wait for an answer. */
const PROMPT_MS = 190;
/** The longest pause of a process that stands by. */
const STANDBY_MS = 750;
const BLOCKED_MS = 12_000;
const INNER_LOCK = "taken by the task";
/** By then a process that finds the name taken has joined its queue. */
const QUEUED_MS = 16_000;
const LEAVES = "runs: the host leaves them to a responsive worker";
const PROMPT = "runs: the host waits for no other worker";

export async function besideHost(schedule: Schedule, sharing: Sharing): Promise<void> {
  const episode = new BesideHost(schedule, sharing);
  const { dice } = schedule.cluster;
  await episode.alone();
  const parts = [episode.moves, episode.faults, episode.faults, episode.retries, episode.outage];
  for (const part of dice.shuffled(parts)) await part.call(episode);
  await episode.blocks();
  await episode.standInBlocks();
  await episode.waits();
  const firsts = schedule.attempts.filter(({ run }) => run.attempt === 1);
  const times = firsts.map(({ run }) => +run.dueAt);
  schedule.cluster.expect("runs: each time runs once", new Set(times).size === times.length, times);
}

class BesideHost {
  readonly #schedule: Schedule;
  readonly #sharing: Sharing;
  #host: Host;
  #failsInWorkers = false;
  /** Set until the next attempt in another worker than the host, which then blocks in a lock. */
  #onBlock: (() => void) | undefined;

  constructor(schedule: Schedule, sharing: Sharing) {
    this.#schedule = schedule;
    this.#sharing = sharing;
    this.#host = schedule.cluster.dice.pick(schedule.workers);
    sharing.moveTo(programOf(this.#host));
  }

  get #others(): readonly Host[] {
    return this.#schedule.workers.filter((one) => one !== this.#host);
  }

  /** The others have another schedule, and one of them is frozen. Then they declare this one. */
  async alone(): Promise<void> {
    const { cluster } = this.#schedule;
    const never = { nextRun: () => new Date(2 * DATE_MS) };
    for (const one of this.#others) programOf(one).cluster.schedule("other", never, () => {});
    this.#declare(this.#host);
    await this.#next(1);
    const heal = await this.#schedule.disable(cluster.dice.pick(this.#others), ["pause"]);
    this.#expectWithin(PROMPT_MS, await this.#next(2));
    heal();
    for (const one of this.#others) this.#declare(one);
    await cluster.clock.sleep(500);
    if (cluster.dice.chance(50)) await this.#schedule.request();
    this.#expectLeft(await this.#next(3));
  }

  /** The runner becomes the host. */
  async moves(): Promise<void> {
    this.#host = await this.#runner();
    this.#sharing.moveTo(programOf(this.#host));
    const attempts = await this.#next(2);
    this.#expectLeft(attempts);
    this.#expectWithin(PROMPT_MS, attempts);
  }

  /** One worker after the other is lost. One that is cut off still accepts runs. */
  async faults(): Promise<void> {
    const { cluster } = this.#schedule;
    const first = await this.#runner();
    const lost = [first, ...this.#others.filter((one) => one !== first)];
    const heals: (() => void)[] = [];
    let [isCutOff, isFrozen] = [false, false];
    for (const one of lost) {
      const fault = cluster.dice.pick(["crash", "close", "pause", "blackhole"] as const);
      isCutOff ||= fault === "blackhole";
      isFrozen ||= fault === "pause";
      heals.push(await this.#schedule.disable(one, [fault]));
      this.#sharing.reconnect();
      const attempts = await this.#next(3);
      if (isCutOff) continue;
      if (one === first) this.#expectLeft(attempts);
      this.#expectWithin(PROMPT_MS + (isFrozen ? STANDBY_MS : 0), attempts);
      this.#expectWithin(PROMPT_MS, attempts.slice(1));
    }
    for (const [at, one] of lost.entries()) {
      const wasDown = one.program === undefined;
      heals[at]?.();
      if (wasDown) this.#declare(one);
    }
    await this.#recover();
  }

  /** The task fails in each worker except the host. */
  async retries(): Promise<void> {
    const { cluster } = this.#schedule;
    await this.#runner();
    this.#failsInWorkers = true;
    const attempts = (await this.#next(3)).slice(0, 3);
    const isReached = attempts.some(({ host }) => host === this.#host);
    const holders = attempts.map(({ holder }) => holder);
    cluster.expect("runs: retries rotate through the host", isReached, holders);
    this.#failsInWorkers = false;
    await this.#recover();
  }

  async outage(): Promise<void> {
    await this.#schedule.amidFault(() => this.#next(3));
    await this.#recover();
  }

  /** The host leaves a run to a worker, and the task blocks that worker beyond its TTL. */
  async blocks(): Promise<void> {
    await this.moves();
    await this.#expectBlockedOnce();
  }

  /** The runner and the host are late for a run, so a third worker steps in without an offer. */
  async standInBlocks(): Promise<void> {
    const runner = programOf(await this.#runner());
    await this.#schedule.cluster.clock.sleep(EVERY_MS - 500);
    for (const one of [runner, programOf(this.#host)])
      one.after(0, () => one.process.spend(EVERY_MS));
    await this.#expectBlockedOnce();
  }

  async #expectBlockedOnce(): Promise<void> {
    const { cluster, operator, attempts } = this.#schedule;
    const from = attempts.length;
    const blockedAt = await new Promise<number>((resolve) => {
      this.#onBlock = () => resolve(cluster.clock.now());
    });
    const lease = await operator.cluster.lock(INNER_LOCK);
    const waitedMs = cluster.clock.now() - blockedAt;
    await lease.release();
    cluster.expect("runs: a task that blocks keeps its lock", waitedMs >= BLOCKED_MS, waitedMs);
    await this.#next(1);
    const numbers = attempts.slice(from).map(({ run }) => run.attempt);
    cluster.expect("runs: a task that blocks runs once", Math.max(...numbers) === 1, numbers);
  }

  /** The name is taken, as by a dead worker. The others start while the host is in its queue. */
  async waits(): Promise<void> {
    const { cluster, operator } = this.#schedule;
    const lease = await operator.cluster.lock(NAME);
    await cluster.clock.sleep(2 * EVERY_MS);
    for (const one of this.#others) await this.#schedule.disable(one, ["close"]);
    this.#sharing.reconnect();
    await cluster.clock.sleep(QUEUED_MS);
    for (const one of this.#others) this.#declare(one);
    await cluster.clock.sleep(EVERY_MS);
    const [attempts] = await Promise.all([this.#next(1), lease.release()]);
    this.#expectLeft(attempts);
  }

  #declare(host: Host): void {
    const task: Task = () => {
      if (this.#failsInWorkers && host !== this.#host) throw new Error("The disk is full");
      const [program, onBlock] = [programOf(host), this.#onBlock];
      if (onBlock === undefined || host === this.#host) return undefined;
      this.#onBlock = undefined;
      const block = (): Promise<void> => {
        onBlock();
        program.process.spend(BLOCKED_MS);
        // A simulated process blocks only after its current turn, so the task needs another one.
        return program.sleep(1);
      };
      return program.cluster.lock(INNER_LOCK, block, { ttlMs: 5000 });
    };
    this.#schedule.declare(host, { everyMs: EVERY_MS }, task, { ttlMs: 5000, retryMs: 50 });
    this.#sharing.reconnect();
  }

  /** Each client finds a member again, and the runs then leave the host. */
  async #recover(): Promise<void> {
    await this.#schedule.cluster.settle();
    await this.#next(5);
    this.#expectLeft(await this.#next(2));
  }

  async #runner(): Promise<Host> {
    const [attempt] = await this.#next(1);
    assert(attempt !== undefined, "besideHost: no attempt");
    return attempt.host;
  }

  /** Resolves with the next attempts, once the last of them has had the time to end. */
  async #next(count: number): Promise<Attempt[]> {
    const { attempts, cluster } = this.#schedule;
    const from = attempts.length;
    await cluster.until("runs: the schedule goes on", () => attempts.length >= from + count);
    await cluster.clock.sleep(200);
    return attempts.slice(from);
  }

  #expectLeft(attempts: readonly Attempt[]): void {
    const isLeft = attempts.every(({ host }) => host !== this.#host);
    const holders = attempts.map(({ holder }) => holder);
    this.#schedule.cluster.expect(LEAVES, isLeft, { holders, host: this.#host.name });
  }

  #expectWithin(limitMs: number, attempts: readonly Attempt[]): void {
    const lateMs = attempts.map(({ beganAt, run }) => beganAt - +run.dueAt);
    this.#schedule.cluster.expect(PROMPT, Math.max(...lateMs) <= limitMs, { lateMs, limitMs });
  }
}
