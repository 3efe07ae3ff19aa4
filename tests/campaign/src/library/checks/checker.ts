/**
 * The assertions of a scripted recipe. The first check that fails ends the run. The name of a check
 * starts with a subject, as in "watch: repeats back off". The default subject is the recipe.
 */

import { inspect, isDeepStrictEqual } from "node:util";
import { withDetail } from "@holdfast/library";
import type { RunFigures } from "@holdfast/sim";
import { type Scheduler, VirtualClock } from "@holdfast/virtual";
import type { LibraryPlan } from "../plan.ts";
import type { Judge } from "./judge.ts";

/** The timeout of calls and of `until`. It outlasts any fault, and several elections that fail. */
export const PATIENT = { timeoutMs: 60_000 } as const;
const POLL_MS = 50;

/** What a run gives to its script. */
export interface Setting {
  readonly plan: LibraryPlan;
  readonly scheduler: Scheduler;
  readonly judge: Judge<string>;
  /** The script fills these in, for the summary of the campaign. */
  readonly figures: { -readonly [Name in keyof RunFigures]?: RunFigures[Name] };
}

type Surroundings = Pick<Setting, "scheduler" | "judge"> & { plan: Pick<LibraryPlan, "script"> };
type Found<T> = Exclude<NonNullable<Awaited<T>>, false>;

export class Checker {
  readonly judge: Judge<string>;
  readonly clock: VirtualClock;
  readonly #subject: string | undefined;

  constructor({ plan, scheduler, judge }: Surroundings) {
    this.judge = judge;
    this.clock = new VirtualClock(scheduler);
    this.#subject = plan.script;
  }

  /** If the check fails, its message shows `detail`. */
  expect(check: string, isKept: boolean, detail: unknown): void {
    const describe = (): string =>
      typeof detail === "string" ? detail : inspect(detail, { depth: 4, maxStringLength: 300 });
    const name = check.includes(": ") ? check : `${this.#subject}: ${check}`;
    this.judge.expect(name, isKept, undefined, describe);
  }

  equal(check: string, got: unknown, wanted: unknown): void {
    this.expect(check, isDeepStrictEqual(got, wanted), { got, wanted });
  }

  /** The call must throw or reject. `wanted` must match the code and the message of the error. */
  async fails(check: string, call: () => unknown, wanted: RegExp | string): Promise<void> {
    const got = await errorOf(call);
    const isRight = typeof wanted === "string" ? got.includes(wanted) : wanted.test(got);
    this.expect(check, isRight, `got ${got}, wanted ${wanted}`);
  }

  /**
   * Polls until `find` has a truthy result, and resolves with that result.
   * After a minute the check fails and the promise never settles. `detail` may be a function.
   */
  async until<T>(check: string, find: () => T, detail: unknown = "timeout"): Promise<Found<T>> {
    const deadline = this.clock.now() + PATIENT.timeoutMs;
    while (this.clock.now() <= deadline) {
      const found = await find();
      if (found) {
        this.expect(check, true, "");
        return found as Found<T>;
      }
      await this.clock.sleep(POLL_MS);
    }
    this.expect(check, false, typeof detail === "function" ? await detail() : detail);
    return new Promise(() => {});
  }
}

/** The code, the message and any detail of what the call throws, or "no error". */
export async function errorOf(call: () => unknown): Promise<string> {
  try {
    await call();
    return "no error";
  } catch (error) {
    return `${Object(error).code} ${withDetail(Object(error))}`;
  }
}
