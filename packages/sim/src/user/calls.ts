/** The outcomes of a run's calls: the results that a workload sees, and what never succeeded. */

import { type AnyMachine, callIn, type Input, type Output } from "@holdfast/library";

/** A call that has succeeded. `F` is its command. */
export interface EarlierCall<F> {
  readonly input: Input<F>[0];
  readonly result: Output<F>;
}

/**
 * For each command, the calls whose results have arrived, oldest first. The lists belong to the
 * workload, which may remove the calls that it has used.
 */
export type EarlierCalls<C> = { readonly [Name in keyof C]: EarlierCall<C[Name]>[] };

export type AnyEarlierCalls = Readonly<Record<string, { input: unknown; result: unknown }[]>>;

/** The results of one run. Each run begins without any, so a plan repeats its run. */
export class Results {
  /** By name and function: a version that replaces a command may also change its results. */
  readonly #lists = new Map<string, Map<unknown, AnyEarlierCalls[string]>>();

  /** What a workload for this version sees. A machine over bytes has no named commands. */
  of(version: AnyMachine | undefined): AnyEarlierCalls {
    const commands = Object.entries(version?.commands ?? {});
    return Object.fromEntries(commands.map(([name, run]) => [name, this.#list(name, run)]));
  }

  /** Notes the answer that `version` has given. The answer to a success has only the result. */
  note(version: AnyMachine | undefined, command: unknown, answer: unknown): void {
    if (version === undefined || !Array.isArray(answer) || answer.length !== 1) return;
    const [name, input] = callIn(command);
    this.#list(name, Reflect.get(version.commands, name)).push({ input, result: answer[0] });
  }

  #list(name: string, run: unknown): AnyEarlierCalls[string] {
    const lists = this.#lists.get(name) ?? new Map<unknown, AnyEarlierCalls[string]>();
    const list = lists.get(run) ?? [];
    this.#lists.set(name, lists.set(run, list));
    return list;
  }
}

/** Which commands of one version have succeeded, whether a call or a timer has run them. */
export class Successes {
  readonly #succeeded = new Set<string>();
  /** The last reason for which each command didn't succeed. */
  readonly #problems = new Map<string, string>();

  /** Notes a success, or else the problem. */
  note(name: string, problem: string | undefined): void {
    if (problem === undefined) this.#succeeded.add(name);
    else this.#problems.set(name, problem);
  }

  /** The commands of this version that haven't succeeded, each with the reason. */
  missingIn(version: AnyMachine | undefined): Map<string, string> {
    const names = Object.keys(version?.commands ?? {}).filter((name) => !this.#succeeded.has(name));
    return new Map(names.map((name) => [name, this.#problems.get(name) ?? "never called"]));
  }
}
