/** Who believes to hold which name, compared with each other and with the keys in the store. */

import type { Lease } from "@holdfast/cluster";
import type { Scheduler } from "@holdfast/virtual";
import type { Program } from "../world/program.ts";
import { type Calm, LAG_MS } from "./calm.ts";
import type { Check } from "./checks.ts";
import type { Judge } from "./judge.ts";
import type { Change, Truth } from "./truth.ts";

/** A wish for a name, from the call until the name is released or the call has failed. */
export interface Claim {
  readonly program: Program;
  /** Undefined for `kv.lease`. */
  readonly name: string | undefined;
  readonly check: Check;
  /** The signal in the options. */
  readonly given: AbortSignal | undefined;
  /** A task runs with the lease, so the library knows when the work has ended. */
  readonly isTask: boolean;
}

export interface Holder extends Claim {
  readonly lease: Lease;
  /** Unlike `lease.signal`, reading it doesn't make the holder look at its clocks. */
  readonly signal: AbortSignal;
  readonly key: Change | undefined;
  readonly grantedAt: number;
  /** An operator is deleting its key. */
  isEvicted: boolean;
  /** When its key was deleted; Infinity before. */
  deletedAt: number;
}

export class Holders {
  readonly all: Set<Holder> = new Set();
  readonly #claims = new Set<Claim>();
  readonly #scheduler: Scheduler;
  readonly #judge: Judge;
  readonly #truth: Truth;
  readonly #calm: Calm;
  /** The highest token that was granted, by name. */
  readonly #tokens = new Map<string, number>();
  /** Since when something has been wrong, by its description. */
  #suspects = new Map<string, number>();

  constructor(scheduler: Scheduler, judge: Judge, truth: Truth, calm: Calm) {
    this.#scheduler = scheduler;
    this.#judge = judge;
    this.#truth = truth;
    this.#calm = calm;
  }

  async claiming<T>(claim: Claim, call: () => Promise<T>): Promise<T> {
    this.#claims.add(claim);
    try {
      return await call();
    } finally {
      this.#claims.delete(claim);
    }
  }

  granted(claim: Claim, lease: Lease): Holder {
    const { program, name } = claim;
    const { token, signal } = lease;
    const key = this.#truth.changesAt(token).find((change) => change.lease !== 0n);
    const grantedAt = this.#scheduler.now;
    const deletedAt = Number.POSITIVE_INFINITY;
    const holder = { ...claim, lease, signal, key, grantedAt, isEvicted: false, deletedAt };
    const judge = this.#judge;
    judge.say(program, `holds ${name} with token ${token}`);
    judge.expect("close: grants nothing", !program.isClosing, program, () => `gets ${name}`);
    if (name !== undefined) this.#checkTurn(holder, name);
    this.all.add(holder);
    this.works(holder);
    return holder;
  }

  /** The holder does a step of its work, unless its lease says that it must not. */
  works(holder: Holder): boolean {
    const { program, lease, name, given, isEvicted, grantedAt } = holder;
    const isHeld = !lease.signal.aborted;
    if (isEvicted) return isHeld;
    if (isHeld) {
      const detail = (): string => `works with ${name}, but its key is gone`;
      const check = "lease: the signal fires before the name is free";
      this.#judge.expect(check, this.#hasKey(holder), program, detail);
    }
    if (given?.aborted === true || program.isClosing) return isHeld;
    if (!isHeld) this.#judge.situations.add("a holder loses its lease");
    if (this.#calm.isSince(program, grantedAt - LAG_MS)) {
      const detail = (): string => String(lease.signal.reason);
      this.#judge.expect("lease: is not lost without a reason", isHeld, program, detail);
    }
    return isHeld;
  }

  changed({ key, value }: Change): void {
    if (value !== undefined) return;
    for (const holder of this.all) {
      const { program, signal, isEvicted, name } = holder;
      if (holder.key?.key !== key) continue;
      holder.deletedAt = this.#scheduler.now;
      if (isEvicted || !program.isAwake) continue;
      const detail = (): string => `the key of ${name} is gone`;
      const check = "lease: the signal fires before the name is free";
      this.#judge.expect(check, signal.aborted, program, detail);
    }
  }

  /** The keys with which a process holds names or waits for them. */
  keysOf({ name }: Program): readonly Change[] {
    return this.#queues().filter(({ value }) => value === name);
  }

  tick(programs: readonly Program[]): void {
    for (const holder of this.all) {
      const { program, signal, deletedAt, name } = holder;
      if (!program.process.isAlive) this.all.delete(holder);
      if (this.#scheduler.now - deletedAt < LAG_MS / 2 || !this.#calm.isFor(program, LAG_MS))
        continue;
      const check = "lease: a deleted key fires the signal";
      this.#judge.expect(check, signal.aborted, program, () => `${name}`);
    }
    const before = this.#suspects;
    this.#suspects = new Map();
    for (const program of programs) {
      if (program.isClosing || !this.#calm.isFor(program, 0)) continue;
      for (const key of this.keysOf(program)) this.#checkKey(program, key, before);
    }
  }

  #checkKey(program: Program, key: Change, before: ReadonlyMap<string, number>): void {
    const name = queueOf(key);
    const lasting = (check: Check, isWell: boolean): void => {
      const { now } = this.#scheduler;
      const what = `${check} ${key.key}`;
      const since = isWell ? now : (before.get(what) ?? now);
      if (!isWell) this.#suspects.set(what, since);
      this.#judge.expect(check, now - since <= LAG_MS, program, () => key.key);
    };
    const isHeld = [...this.all].some((holder) => holder.key?.key === key.key);
    const claims = [...this.#claims].filter((one) => one.program === program && one.name === name);
    const queue = this.#queues().filter((other) => queueOf(other) === name);
    const own = queue.filter(({ value }) => value === program.name);
    lasting("lease: no key stays without a holder", isHeld || own.length <= claims.length);
    lasting(
      "lease: a name that is free is granted",
      isHeld || queue[0] !== key || claims.length === 0,
    );
  }

  #checkTurn(holder: Holder, name: string): void {
    const { program, check, lease } = holder;
    const { token } = lease;
    const judge = this.#judge;
    const others = [...this.all].filter((other) => other.name === name && !other.isEvicted);
    const rival = others.find((other) => other.program.isAwake && !other.signal.aborted);
    judge.expect(check, rival === undefined, program, () => `${rival?.program.name} has ${name}`);
    const earlier = this.#queues().find(
      (key) => queueOf(key) === name && key.createRevision < token,
    );
    const last = this.#tokens.get(name) ?? 0;
    const detail = (): string =>
      `gets ${name} with ${token}, after ${last}, before ${earlier?.key}`;
    const isInTurn = earlier === undefined && token > last;
    judge.expect("lock: first come, first served", isInTurn, program, detail);
    this.#tokens.set(name, token);
    for (const other of others) {
      if (!other.isTask || !this.#calm.isSince(other.program, other.grantedAt - LAG_MS)) continue;
      const working = (): string => `gets ${name} while ${other.program.name} winds down`;
      judge.expect(
        other.program.isClosing ? "close: waits for running work" : check,
        false,
        program,
        working,
      );
    }
  }

  #hasKey({ key, lease }: Holder): boolean {
    return this.#truth.keys.get(key?.key ?? "")?.createRevision === lease.token;
  }

  /** Oldest first. */
  #queues(): readonly Change[] {
    return [...this.#truth.keys.values()].filter((key) => queueOf(key) !== undefined);
  }
}

/** The name that a key is in the queue for, in etcd's layout. */
function queueOf({ key, lease }: Change): string | undefined {
  if (lease === 0n) return undefined;
  const end = `/${lease.toString(16)}`;
  return key.endsWith(end) ? key.slice(0, -end.length) : undefined;
}
