/** The locks and the schedule of the replicas, and the checks of their holders. */

import type { Lease, ScheduledRun } from "@holdfast/library";
import type { Fleet } from "../fleet.ts";
import { type Caller, outcomeOf, type ServiceCheck, type ServiceJudge } from "./context.ts";
import type { ServicePlan } from "./plan.ts";
import { Steadiness, TTL_MS } from "./steadiness.ts";

interface Holder {
  readonly caller: Caller;
  readonly lease: Lease;
}

interface Attempt {
  readonly caller: Caller;
  readonly dueAt: number;
  readonly attempt: number;
  returnedAt?: number;
}

const STEP_MS = 500;

export class Names {
  /** How often the shared lock was granted, and how many scheduled tasks have returned. */
  readonly counts: { grants: number; runs: number } = { grants: 0, runs: 0 };
  /** The lock that each replica keeps for as long as it can. */
  readonly kept: Map<Caller, Lease> = new Map();
  /** When slow commands last filled half of the leader's memory for the log. */
  logFullAt: number = Number.NEGATIVE_INFINITY;
  /** Called when a scheduled task begins. */
  onRun: ((caller: Caller) => void) | undefined;
  readonly #fleet: Fleet;
  readonly #judge: ServiceJudge;
  readonly #plan: ServicePlan;
  readonly #steadiness: Steadiness;
  /** By name only, so that holders in two clusters of the deployment are rivals too. */
  readonly #holders = new Map<string, Holder>();
  /** The last token, by the id of the cluster and the name. */
  readonly #tokens = new Map<string, number>();
  /** The last attempt of the schedule, by the id of the cluster. */
  readonly #attempts = new Map<number, Attempt>();

  constructor(fleet: Fleet, judge: ServiceJudge, plan: ServicePlan) {
    this.#fleet = fleet;
    this.#judge = judge;
    this.#plan = plan;
    this.#steadiness = new Steadiness(fleet);
  }

  /** Takes the lock that all replicas share, and works for a moment. */
  async contend(caller: Caller): Promise<void> {
    const name = `${this.#fleet.name}-shared`;
    const task = (lease: Lease): Promise<void> => {
      this.counts.grants++;
      const forMs = caller.dice.spreadWhole(100, 5000);
      return this.#work("lock: one holder at a time", name, { caller, lease }, forMs);
    };
    await outcomeOf(caller.cluster.lock(name, task));
  }

  /** Holds a lock of its own until that lease ends. */
  async keep(caller: Caller): Promise<void> {
    const { name } = caller.program;
    const task = async (lease: Lease): Promise<void> => {
      this.kept.set(caller, lease);
      const forMs = Number.POSITIVE_INFINITY;
      await this.#work("lock: one holder at a time", name, { caller, lease }, forMs);
      this.kept.delete(caller);
    };
    await outcomeOf(caller.cluster.lock(name, task));
  }

  schedule(caller: Caller): void {
    const { everyMs, missed } = this.#plan;
    const name = `${this.#fleet.name}-report`;
    const task = async (lease: ScheduledRun): Promise<void> => {
      const attempt: Attempt = { caller, dueAt: lease.dueAt.getTime(), attempt: lease.attempt };
      this.#checkAttempt(attempt);
      this.onRun?.(caller);
      const forMs = caller.dice.spreadWhole(10, 2000);
      await this.#work("schedule: one run at a time", name, { caller, lease }, forMs);
      lease.signal.throwIfAborted();
      attempt.returnedAt = this.#fleet.site.clock.now();
      this.counts.runs++;
      this.#judge.uses("schedules");
    };
    caller.cluster.schedule(name, { everyMs }, task, { missed });
  }

  #checkAttempt(next: Attempt): void {
    const { everyMs, missed } = this.#plan;
    const { caller, dueAt } = next;
    const { clusterId } = caller.instance;
    const last = this.#attempts.get(clusterId);
    this.#attempts.set(clusterId, next);
    const expect = (check: ServiceCheck, isKept: boolean): void =>
      this.#judge.expect(check, isKept, caller.program, () => `${dueAt} after ${last?.dueAt}`);
    const isDue = dueAt % everyMs === 0 && dueAt <= caller.program.platform.date();
    expect("schedule: only when due, and not for the past", isDue);
    if (last === undefined) return;
    // A replica that was served throughout has stored the success of its task.
    const { returnedAt = Number.NEGATIVE_INFINITY } = last;
    const wasServed =
      this.#steadiness.isSince(last.caller.instance, returnedAt - TTL_MS) &&
      this.#steadiness.electionSince(returnedAt - TTL_MS) !== "slow" &&
      this.logFullAt < returnedAt - TTL_MS;
    const isTakeOver =
      dueAt === last.dueAt &&
      next.attempt > last.attempt &&
      (last.returnedAt === undefined || this.#judge.excuses("success-not-stored", !wasServed));
    expect("schedule: a stored success never runs again", dueAt > last.dueAt || isTakeOver);
    if (missed === "all") expect("schedule: missed times as stated", dueAt <= last.dueAt + everyMs);
  }

  async #work(check: ServiceCheck, name: string, holder: Holder, forMs: number): Promise<void> {
    const { caller, lease } = holder;
    const { program } = caller;
    this.#granted(check, name, holder);
    for (let leftMs = forMs; leftMs > 0 && !lease.signal.aborted; leftMs -= STEP_MS) {
      await program.sleep(Math.min(leftMs, STEP_MS));
      const { aborted } = lease.signal;
      const newest = this.#holders.get(name);
      // A paused holder can't be asked at the next grant, so it is checked when it goes on.
      const rival = (): string => `works with ${name} beside ${newest?.caller.program.name}`;
      this.#judge.expect(check, aborted || newest === holder, program, rival);
      this.#checkKept(name, holder);
    }
    if (this.#holders.get(name) === holder) this.#holders.delete(name);
  }

  #checkKept(name: string, { caller: { instance, program }, lease }: Holder): void {
    const judge = this.#judge;
    const fromMs = this.#fleet.site.clock.now() - TTL_MS;
    if (!this.#steadiness.isSince(instance, fromMs)) return;
    const { aborted, reason } = lease.signal;
    const why = (): string => `${name}: ${reason}`;
    if (aborted && judge.excuses("full-log-lease", this.logFullAt > fromMs)) return;
    const election = this.#steadiness.electionSince(fromMs);
    const check =
      election === "none"
        ? "lease.signal: doesn't fire without a reason"
        : "lease.signal: outlasts the loss of one member";
    const isKept = !aborted || judge.excuses("slow-election", election === "slow");
    judge.expect(check, isKept, program, why);
  }

  #granted(check: ServiceCheck, name: string, holder: Holder): void {
    const { program, instance, member } = holder.caller;
    const { token } = holder.lease;
    const judge = this.#judge;
    judge.say(program, `holds ${name} with token ${token}`);
    const rival = this.#holders.get(name);
    const isFree = rival?.caller.program.isAwake !== true || rival.lease.signal.aborted;
    judge.expect(check, isFree, program, () => `gets ${name} beside ${rival?.caller.program.name}`);
    this.#holders.set(name, holder);
    const key = `${instance.clusterId} ${name}`;
    const inherited = this.#tokens.get(`${member.replica.origin?.clusterId} ${name}`);
    const last = this.#tokens.get(key) ?? inherited ?? 0;
    judge.expect("tokens: never go back", token > last, program, () => `${token} after ${last}`);
    this.#tokens.set(key, token);
  }
}
