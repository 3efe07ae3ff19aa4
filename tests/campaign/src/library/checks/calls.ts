/** Makes a call, and checks what all calls promise: their errors, time limits and listeners. */

import { getEventListeners } from "node:events";
import { LeaseEnded, NotDone, Refused, Unknown } from "@holdfast/library";
import type { Scheduler } from "@holdfast/virtual";
import { STARTING_MS } from "../world/member.ts";
import type { Program } from "../world/program.ts";
import type { Calm } from "./calm.ts";
import type { Judge } from "./judge.ts";

export type Failing = "refused" | "not-done" | "unknown" | "lease-ended" | "threw";
export type Ending<T> =
  | { readonly kind: "ok"; readonly value: T }
  | { readonly kind: Failing; readonly error: Error };

export interface CallSpec {
  readonly text: string;
  /** The errors that it may reject with. */
  readonly fails: readonly Failing[];
  /** Default: the library's. Infinity for calls that wait for other processes. */
  readonly timeoutMs?: number | undefined;
  /** The time limit may begin again once. */
  readonly mayRestart?: boolean;
  /** Given to this call alone. */
  readonly signal?: AbortSignal | undefined;
  /** It may be `NotDone` or `Unknown` although all is well. */
  readonly isExcused?: (error: Error) => boolean;
}

interface Pending {
  readonly program: Program;
  readonly spec: CallSpec;
  readonly beganAt: number;
  /** By the clock of the process. */
  deadlineMs: number;
  /** Ticks at which it was overdue, and its process could run. */
  late: number;
}

const TIMEOUT_MS = 5000;
/** With a shorter limit, a call may fail from latency alone. */
const AMPLE_MS = 2000;
/** While all is well, an unknown outcome is found out within this time. */
const OUTCOME_MS = 3000;

export class Calls {
  readonly counts = { ok: 0, failed: 0, unknown: 0 };
  readonly #scheduler: Scheduler;
  readonly #judge: Judge;
  readonly #calm: Calm;
  readonly #pending = new Set<Pending>();
  #signals: { program: Program; text: string; signal: AbortSignal }[] = [];

  constructor(scheduler: Scheduler, judge: Judge, calm: Calm) {
    this.#scheduler = scheduler;
    this.#judge = judge;
    this.#calm = calm;
  }

  /** What this process is waiting for. */
  pendingOf(program: Program): readonly string[] {
    return [...this.#pending].flatMap((one) => (one.program === program ? [one.spec.text] : []));
  }

  async make<T>(program: Program, spec: CallSpec, call: () => Promise<T>): Promise<Ending<T>> {
    const { text, signal, timeoutMs = defaultMs(program) } = spec;
    const deadlineMs = program.clock.now() + (spec.mayRestart === true ? 2 : 1) * timeoutMs;
    const pending = { program, spec, beganAt: this.#scheduler.now, deadlineMs, late: 0 };
    this.#pending.add(pending);
    this.#judge.say(program, `calls ${text}`);
    let ending: Ending<T>;
    try {
      ending = { kind: "ok", value: await call() };
      this.counts.ok++;
    } catch (error) {
      ending = { kind: failingOf(error), error: error as Error };
      this.counts[ending.kind === "unknown" ? "unknown" : "failed"]++;
    }
    this.#pending.delete(pending);
    if (signal !== undefined) this.#signals.push({ program, text, signal });
    this.#judge.say(program, `ends ${text}: ${ending.kind === "ok" ? "ok" : ending.error}`);
    this.#checkEnding(pending, ending, timeoutMs);
    return ending;
  }

  /** Like `make`. After `Unknown` it mostly waits for the outcome, which must end like the call. */
  async settle<T>(program: Program, spec: CallSpec, call: () => Promise<T>): Promise<Ending<T>> {
    const first = await this.make(program, spec, call);
    if (first.kind !== "unknown" || program.dice.chance(25)) return first;
    const unknown = first.error as Unknown;
    const later = {
      text: `outcome of ${spec.text}`,
      fails: spec.fails,
      timeoutMs: Number.POSITIVE_INFINITY,
      isExcused: (error: Error) => error instanceof NotDone,
    };
    const ending = await this.make(program, later, () => unknown.outcome() as Promise<T>);
    const { situations } = this.#judge;
    if (ending.kind === "ok") situations.add("an unknown outcome turns out done");
    if (ending.kind === "not-done") situations.add("an unknown outcome turns out not done");
    return ending;
  }

  tick(): void {
    for (const pending of this.#pending) {
      const { program, spec, beganAt, deadlineMs } = pending;
      if (!program.process.isAlive) this.#pending.delete(pending);
      if (!program.isAwake) continue;
      const isStuck =
        spec.text.startsWith("outcome") &&
        this.#scheduler.now - beganAt > OUTCOME_MS &&
        this.#calm.isFor(program, OUTCOME_MS);
      if (program.clock.now() > deadlineMs || isStuck) pending.late++;
      this.#judge.expect("call: ends by its deadline", pending.late < 2, program, () => spec.text);
    }
  }

  /** The first call of this process whose signal still has a listener. */
  listeningOf(program: Program): string | undefined {
    return this.#signals.find(
      (one) => one.program === program && getEventListeners(one.signal, "abort").length > 0,
    )?.text;
  }

  /** For when all calls of this process have ended, and its leases are released. */
  checkSignals(program: Program): void {
    for (const { text, signal } of this.#signals.filter((one) => one.program === program)) {
      const isClean = getEventListeners(signal, "abort").length === 0;
      this.#judge.expect("call: leaves no listener", isClean, program, () => text);
    }
    this.#signals = this.#signals.filter((one) => one.program !== program);
  }

  #checkEnding<T>({ program, spec, beganAt }: Pending, ending: Ending<T>, limitMs: number): void {
    const isFair = limitMs >= AMPLE_MS && spec.signal?.aborted !== true && !program.isClosing;
    const isDemanded = isFair && this.#calm.isSince(program, beganAt);
    const error = ending.kind === "ok" ? undefined : ending.error;
    const detail = (): string => `${spec.text} rejects with ${error}`;
    if (ending.kind !== "ok") {
      const isPromised = spec.fails.includes(ending.kind);
      this.#judge.expect("call: fails only as promised", isPromised, program, detail);
    }
    if (!isDemanded) return;
    const isAnswered = ["ok", "refused", "threw"].includes(ending.kind);
    const isWell = isAnswered || (error !== undefined && spec.isExcused?.(error) === true);
    this.#judge.expect("call: succeeds while all is well", isWell, program, detail);
  }
}

function defaultMs({ member, clock }: Program): number {
  if (member === undefined) return TIMEOUT_MS;
  return Math.max(TIMEOUT_MS, member.startedMs + STARTING_MS - clock.now());
}

function failingOf(error: unknown): Failing {
  if (error instanceof Refused) return "refused";
  if (error instanceof NotDone) return "not-done";
  if (error instanceof Unknown) return "unknown";
  return error instanceof LeaseEnded ? "lease-ended" : "threw";
}
