/**
 * Keeps a run from starting again while its task blocks a worker that has no lease thread, as in
 * release 0.10 (schedules-8). It stays until 0.12, as both releases meet during a reload. If a
 * task blocks the host, which is the worker that runs the member, the member stops too, and so no
 * lease expires. Leaving the run to another worker must not make it run twice.
 *
 * So the host renews the leases of a runner that doesn't answer. It can't tell a task that blocks
 * from a worker that hangs, and a hung worker enforces no time limit. The host therefore stops when
 * the runner would have abandoned its task, and warns when the runner would have warned.
 */

import type { Signal } from "@holdfast/replica";
import type { Coworker } from "../coworkers/coworker.ts";
import type { Platform } from "../platform.ts";
import { JoinedSignal, pause } from "../waiting/signals.ts";
import type { FollowedRecord } from "./followed-record.ts";
import type { Overrun } from "./overrun.ts";
import type { Run } from "./record.ts";
import type { ScheduleLog } from "./schedule-log.ts";
import { GRACE_MS } from "./supervise.ts";

/** An attempt that runs in another process. */
export interface RemoteAttempt {
  /** The name of its schedule. */
  readonly name: string;
  readonly run: Run;
  /** The time limit in this process, for a run whose record has none. May be Infinity. */
  readonly timeoutMs: number;
  readonly copy: Pick<FollowedRecord, "record">;
  readonly overrun: Overrun;
  /** Fires when the attempt no longer holds its name, or this process no longer follows it. */
  readonly ended: Signal;
}

interface Protected {
  readonly attempt: RemoteAttempt;
  readonly lease: bigint;
  /** When the renewals end, by the steady clock. May be Infinity. */
  readonly endsAt: number;
  /** The log says that they have ended. */
  isReported: boolean;
}

/** The attempts of one runner. */
interface Group {
  readonly all: Set<Protected>;
  /** Fires when none is left. */
  readonly idle: JoinedSignal;
}

/** The time between renewals. Even the shortest lease has more left when its holder blocks. */
const RENEW_MS = 1500;
/**
 * The task may block inside a lock or a `once`, which must not pass to another worker either. A
 * handle's lease ids are consecutive, so those leases follow the lease of the run.
 */
const LATER_LEASES = 256n;

/** Follows the attempts of other processes. Every worker does, as it may become the host. */
export class BlockedRunners {
  readonly #platform: Platform;
  readonly #coworker: Coworker;
  readonly #log: ScheduleLog;
  readonly #byRunner = new Map<string, Group>();

  constructor(platform: Platform, coworker: Coworker, log: ScheduleLog) {
    this.#platform = platform;
    this.#coworker = coworker;
    this.#log = log;
  }

  /** Renews the attempt's leases whenever this worker is the host and `runner` is blocked. */
  protect(runner: string, attempt: RemoteAttempt): void {
    const { clock, date } = this.#platform;
    const { run, copy, overrun, ended } = attempt;
    if (ended.aborted || run.selfRenewed === run.attempts) return;
    const restMs = (run.timeoutMs ?? attempt.timeoutMs) - Math.max(0, date() - run.beganAt);
    const endsAt = clock.now() + restMs + GRACE_MS;
    const one = { attempt, lease: BigInt(`0x${run.lease}`), endsAt, isReported: false };
    const group = this.#byRunner.get(runner) ?? { all: new Set(), idle: new JoinedSignal() };
    const { all, idle } = group;
    this.#byRunner.set(runner, group);
    all.add(one);
    ended.addEventListener("abort", () => {
      const { last } = copy.record ?? {};
      if (last?.dueAt === run.dueAt && !last.hasFailed) overrun.returned(run);
      all.delete(one);
      if (all.size > 0) return;
      this.#byRunner.delete(runner);
      idle.fire();
    });
    if (all.size === 1) void this.#follow(runner, one.lease, group);
  }

  /** Asks a runner once for all of its attempts. `lease` is any of its leases. Never rejects. */
  async #follow(runner: string, lease: bigint, { all, idle }: Group): Promise<void> {
    const { clock } = this.#platform;
    for (await pause(clock, RENEW_MS, idle); !idle.aborted; await pause(clock, RENEW_MS, idle)) {
      if (!(await this.#coworker.isBlocked(runner, lease))) continue;
      const now = clock.now();
      const renewed = [...all].filter(({ endsAt }) => now < endsAt);
      const overdue = [...all].filter(({ endsAt }) => now >= endsAt);
      for (const one of overdue) this.#reportEnd(one);
      // Remove the note, or a later member would count the TTL from the worker's own last renewal.
      if (renewed.length > 0) this.#coworker.removeNote(lease);
      const spared = overdue.map((one) => one.lease).sort((one, other) => Number(one - other));
      await Promise.all(renewed.map((one) => this.#renew(one, spared)));
    }
  }

  #reportEnd(one: Protected): void {
    if (!one.isReported) this.#log.blockedBeyondLimit(one.attempt.name, one.attempt.run);
    one.isReported = true;
  }

  async #renew({ attempt, lease }: Protected, spared: readonly bigint[]): Promise<void> {
    const { store, date } = this.#platform;
    const { name, run, copy, overrun, ended: signal } = attempt;
    if (overrun.isNew(copy.record, run, date())) this.#log.overrunsBlocked(name, run);
    // The run's own lease is renewed apart, because access rules may forbid renewing a later one.
    // If a renewal fails, the next one may still be in time.
    await Promise.allSettled([
      store.execute({ kind: "lease-keep-alive", id: lease }, { signal }),
      store.execute({ kind: "lease-renew", runs: leasesAfter(lease, spared) }, { signal }),
    ]);
  }
}

/** The later leases of a run, without those of the worker's runs that are past their limit. */
function leasesAfter(lease: bigint, spared: readonly bigint[]): { id: bigint; count: number }[] {
  const end = lease + 1n + LATER_LEASES;
  const runs: { id: bigint; count: number }[] = [];
  let id = lease + 1n;
  for (const gap of [...spared.filter((one) => one > lease && one < end), end]) {
    if (gap > id) runs.push({ id, count: Number(gap - id) });
    id = gap + 1n;
  }
  return runs;
}
