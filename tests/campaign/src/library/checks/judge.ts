/** Counts what the checks look at, keeps the first failure, and narrates the run. */

import type { Failure } from "@holdfast/sim";
import type { Scheduler } from "@holdfast/virtual";
import { RunUsage } from "../../run-usage.ts";
import type { Program } from "../world/program.ts";
import type { Check, Situation } from "./checks.ts";

export type Narrator = (text: string) => void;

export class Judge<C extends string = Check> extends RunUsage {
  failure: Failure | undefined;
  /** Resolves with the first failure, which ends the run. */
  readonly failed: Promise<void>;
  readonly checked: Map<C, number> = new Map();
  readonly situations: Set<Situation> = new Set();
  readonly #scheduler: Scheduler;
  readonly #narrator: Narrator | undefined;
  #end: () => void = () => {};

  constructor(scheduler: Scheduler, narrator: Narrator | undefined) {
    super();
    this.#scheduler = scheduler;
    this.#narrator = narrator;
    this.failed = new Promise((resolve) => {
      this.#end = resolve;
    });
  }

  expect(check: C, isKept: boolean, program: Program | undefined, detail: () => string): void {
    this.checked.set(check, (this.checked.get(check) ?? 0) + 1);
    if (isKept) return;
    const who = program === undefined ? "" : `${program.name}: `;
    this.#fail(check, `${check}: ${who}${detail()}`, program?.node ?? 0, "");
  }

  /** For errors that no check expects. */
  threw(error: unknown): void {
    const stack = error instanceof Error ? (error.stack ?? "") : "";
    this.#fail("library: unexpected error", String(error), 0, stack);
  }

  /** Runs a part of the workload in the background. */
  spawn(work: Promise<unknown>): void {
    work.catch((error: unknown) => this.threw(error));
  }

  /** Also part of the hash of the run. */
  say(program: Program | undefined, text: string): void {
    this.#scheduler.trace.note(text);
    this.#narrator?.(program === undefined ? text : `${program.name} ${text}`);
  }

  #fail(check: string, message: string, node: number, stack: string): void {
    if (this.failure !== undefined) return;
    this.say(undefined, `FAILS ${message}`);
    this.failure = { check, message, at: this.#scheduler.now, node, stack };
    this.#end();
  }
}
