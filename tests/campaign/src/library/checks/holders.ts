/** Who believes to hold which name, compared with each other and with the keys in the store. */

import type { Lease } from "@holdfast/library";
import type { Scheduler } from "@holdfast/virtual";
import type { Program } from "../world/program.ts";
import { type Calm, LAG_MS } from "./calm.ts";
import type { Check } from "./checks.ts";
import type { Judge } from "./judge.ts";
import type { Losses } from "./losses.ts";
import { processOf, Queues } from "./queues.ts";
import type { Change, Truth } from "./truth.ts";

/** A wish for a name, from the call until the name is released or the call has failed. */
export interface Claim {
  readonly program: Program;
  /** Undefined for `kv.lease`. */
  readonly name: string | undefined;
  readonly permits: number;
  /** Fails if there are too many holders. */
  readonly check: Check;
  /** The signal in the options. */
  readonly given: AbortSignal | undefined;
  /** A task or the body of a loop runs with the lease, so the library knows when that ends. */
  readonly isTask: boolean;
}

export interface Holder extends Claim {
  readonly lease: Lease;
  /** Unlike `lease.signal`, reading it doesn't make the holder look at its clocks. */
  readonly signal: AbortSignal;
  readonly key: Change | undefined;
  readonly grantedAt: number;
  /** It works until then, unless its signal fires. */
  until: number;
  /** An operator is deleting its key. */
  isEvicted: boolean;
  /** When its key was deleted; Infinity before. */
  deletedAt: number;
}

const SIGNAL_FIRST = "lease.signal: fires before the name is free";
const OUTLASTS_LOSS = "lease.signal: outlasts the loss of one member";
/** Less than the time between two renewals, which would notice a deleted key too. */
const NEWS_MS = 500;
/** For `once` to learn of its turn, find the job done, and leave: five round trips. */
const TURN_MS = 2500;

export class Holders {
  readonly all: Set<Holder> = new Set();
  readonly queues: Queues = new Queues();
  readonly #claims = new Set<Claim>();
  readonly #scheduler: Scheduler;
  readonly #judge: Judge;
  readonly #truth: Truth;
  readonly #calm: Calm;
  readonly #losses: Losses;
  /** The highest token that was granted for each name: to any holder, and to a single one. */
  readonly #tokens = new Map<string, { readonly any: number; readonly single: number }>();
  /** The holders whose lease has run out, and when they have noticed that. */
  readonly #lapsed = new Map<Holder, number>();
  /** Since when something has been wrong, by its description. */
  #suspects = new Map<string, number>();

  constructor(scheduler: Scheduler, judge: Judge, truth: Truth, calm: Calm, losses: Losses) {
    this.#scheduler = scheduler;
    this.#judge = judge;
    this.#truth = truth;
    this.#calm = calm;
    this.#losses = losses;
  }

  async claiming<T>(claim: Claim, call: () => Promise<T>): Promise<T> {
    this.#claims.add(claim);
    try {
      return await call();
    } finally {
      this.#claims.delete(claim);
    }
  }

  /** Whether its process has an earlier call of `once` for the job, which it must wait for. */
  followsOwnJob(claim: Claim): boolean {
    const { program, name, check } = claim;
    const isAlike = (one: Claim): boolean =>
      one !== claim && one.program === program && one.name === name && one.check === check;
    return check.startsWith("once") && [...this.#claims].some(isAlike);
  }

  granted(claim: Claim, lease: Lease): Holder {
    const { program, name } = claim;
    const { token, signal } = lease;
    const key = this.#truth.changesAt(token).find((change) => change.lease !== 0n);
    const grantedAt = this.#scheduler.now;
    const deletedAt = Number.POSITIVE_INFINITY;
    const times = { grantedAt, until: grantedAt, deletedAt };
    const holder = { ...claim, ...times, lease, signal, key, isEvicted: false };
    const judge = this.#judge;
    judge.say(program, `holds ${name} with token ${token}`);
    judge.expect("close: grants nothing", !program.isClosing, program, () => `gets ${name}`);
    if (name !== undefined) this.#checkTurn(holder, name);
    this.all.add(holder);
    this.works(holder);
    return holder;
  }

  /** The holder looks at its lease between two steps of work. Returns whether it may go on. */
  works(holder: Holder): boolean {
    const { program, lease, name, given, isEvicted, grantedAt } = holder;
    const judge = this.#judge;
    const isHeld = !lease.signal.aborted;
    if (isEvicted) return isHeld;
    const isCalm = this.#calm.isSince(program, grantedAt - LAG_MS);
    const gone = (): string => `works with ${name}, but its key is gone`;
    if (isHeld) judge.expect(SIGNAL_FIRST, this.hasKey(holder), program, gone);
    else this.#checkKept(holder);
    if (given?.aborted === true || program.isClosing) return isHeld;
    if (!isHeld) judge.situations.add("a holder loses its lease");
    const why = (): string => String(lease.signal.reason);
    if (!isHeld && why().includes("may have ended")) this.#lapsed.set(holder, this.#scheduler.now);
    if (isCalm) judge.expect("lease.signal: doesn't fire without a reason", isHeld, program, why);
    else if (this.#losses.spares(program)) {
      const isKept = isHeld || judge.excuses("slow-election", this.#losses.isElectionSlow);
      judge.expect(OUTLASTS_LOSS, isKept, program, why);
    }
    return isHeld;
  }

  hasKey({ key, lease }: Holder): boolean {
    return this.#truth.keys.get(key?.key ?? "")?.createRevision === lease.token;
  }

  changed(change: Change): void {
    this.queues.changed(change);
    if (change.value !== undefined) return;
    for (const holder of this.all) {
      const { program, signal, isEvicted, name } = holder;
      if (holder.key?.key !== change.key) continue;
      holder.deletedAt = this.#scheduler.now;
      if (isEvicted || !program.isAwake) continue;
      this.#checkKept(holder);
      this.#judge.expect(SIGNAL_FIRST, signal.aborted, program, () => `the key of ${name} is gone`);
    }
  }

  tick(programs: readonly Program[]): void {
    for (const holder of this.all) {
      const { program, signal, deletedAt, name } = holder;
      if (!program.process.isAlive) this.all.delete(holder);
      const sinceMs = this.#scheduler.now - deletedAt;
      const isOverdue = sinceMs > NEWS_MS && this.#calm.isFor(program, LAG_MS);
      // A holder that is told in time stops before the deadline, so it is counted when it is told.
      const isTold = holder.isEvicted && sinceMs >= 0 && signal.aborted;
      if (!isOverdue && !isTold) continue;
      const check = "lease.signal: fires if the key is deleted";
      this.#judge.expect(check, signal.aborted, program, () => `${name}`);
    }
    this.#checkLapses();
    const before = this.#suspects;
    this.#suspects = new Map();
    for (const program of programs) {
      if (program.isClosing || !this.#calm.isFor(program, 0)) continue;
      for (const key of this.queues.keysOf(program.name)) this.#checkKey(program, key, before);
    }
  }

  /** The log names only the first ten leases of an outage. */
  #checkLapses(): void {
    for (const [holder, at] of this.#lapsed) {
      const { program, name } = holder;
      if (!program.process.isAlive) this.#lapsed.delete(holder);
      else if (this.#scheduler.now > at + LAG_MS && this.#calm.isFor(program, LAG_MS)) {
        this.#lapsed.delete(holder);
        const lines = program.warnings.filter((text) => /lost (its|the) lease/.test(text));
        const names: readonly string[] = lines.join().match(/"[^"]*"/g) ?? [];
        const isNamed = names.some((one) =>
          name ? one === `"${name}"` : one.startsWith('"lease/'),
        );
        this.#judge.expect(
          "log: names a lease that has run out",
          isNamed || names.length >= 10,
          program,
          () => `${name}`,
        );
      }
    }
  }

  /** While all is well, work that winds down still has its name. */
  #checkKept(holder: Holder): void {
    const { program, isTask, grantedAt, name } = holder;
    if (!isTask || program.graceMs === 0 || !this.#calm.isSince(program, grantedAt - LAG_MS))
      return;
    const check = program.isClosing
      ? "close: waits for running work"
      : "lease.signal: a task keeps the name until it ends";
    this.#judge.expect(check, this.hasKey(holder), program, () => `${name} is free`);
  }

  /** A key is there for a call, and the first one soon has its turn. */
  #checkKey(program: Program, key: Change, before: ReadonlyMap<string, number>): void {
    const name = this.queues.nameOf(key) ?? "";
    const lasting = (check: Check, isWell: boolean): void => {
      const { now } = this.#scheduler;
      const what = `${check} ${key.key}`;
      const since = isWell ? now : (before.get(what) ?? now);
      if (!isWell) this.#suspects.set(what, since);
      this.#judge.expect(check, now - since <= TURN_MS, program, () => key.key);
    };
    if ([...this.all].some((holder) => holder.key === key)) return;
    const claims = [...this.#claims].filter((one) => one.program === program && one.name === name);
    const { keys } = this.queues.of(name);
    const isWanted = keys.filter((one) => processOf(one) === program.name).length <= claims.length;
    lasting("lock: no key stays without its call", isWanted);
    const upTo = keys.slice(0, keys.indexOf(key) + 1);
    const hasTurn = upTo.every((one) => upTo.length <= permitsOf(one));
    lasting("lock: a free name is granted", !isWanted || !hasTurn);
  }

  #checkTurn({ program, check, lease: { token }, permits }: Holder, name: string): void {
    const rivals = [...this.all].filter((other) => {
      const isHolding = other.program.isAwake && !other.signal.aborted && !other.isEvicted;
      return other.name === name && isHolding;
    });
    const isAllowed = rivals.length < Math.min(permits, ...rivals.map((one) => one.permits));
    const who = (): string => `gets ${name} beside ${rivals.map((one) => one.program.name)}`;
    this.#judge.expect(check, isAllowed, program, who);
    const earlier = this.queues.of(name).keys.filter((key) => key.createRevision < token);
    const { any, single } = this.#tokens.get(name) ?? { any: 0, single: 0 };
    const isInTurn = earlier.length < permits && token > (permits === 1 ? any : single);
    const detail = (): string =>
      `gets ${name} with ${token}: after ${any}, or before ${earlier[0]?.key}`;
    this.#judge.expect("lock: first come, first served", isInTurn, program, detail);
    this.#tokens.set(name, { any: Math.max(any, token), single: permits === 1 ? token : single });
  }
}

function permitsOf({ value }: Change): number {
  return Number(value?.split(" permits=")[1] ?? 1);
}
