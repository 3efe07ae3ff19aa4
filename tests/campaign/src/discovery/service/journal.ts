/**
 * The commands that have taken effect in each cluster of a deployment, taken from whichever member
 * applies an entry first. The other members and all answers are compared with that.
 */

import { NotDone, Unknown } from "@holdfast/library";
import type { MemberMachine } from "@holdfast/member";
import type { Instance } from "../instance.ts";
import { type Caller, outcomeOf, type ServiceJudge } from "./context.ts";
import type { State } from "./machine.ts";

interface History {
  readonly lines: number[];
  /** The state after each entry. */
  readonly steps: Map<number, { readonly lines: number; readonly summary: string }>;
}

const ONCE = "do: takes effect once";
const NOT_DONE = "do: NotDone and Refused change nothing";

export class Journal {
  readonly #judge: ServiceJudge;
  readonly #counts: Record<"ok" | "failed" | "unknown", number>;
  /** By the id of the cluster. */
  readonly #histories = new Map<number, History>();
  readonly #notDone = new Set<number>();
  #ids = 0;

  constructor(judge: ServiceJudge, counts: Record<"ok" | "failed" | "unknown", number>) {
    this.#judge = judge;
    this.#counts = counts;
  }

  applied({ clusterId, pod }: Instance, machine: MemberMachine, index: number): void {
    // A restored directory replays its backup before anything tells the id of its new cluster.
    if (clusterId === 0) return;
    const judge = this.#judge;
    const history = this.#historyOf(clusterId);
    const { lines, total, upgrades } = machine.application.state as State;
    const { revision } = machine.store.store;
    const { leaseCount } = machine.store.store.leases;
    const summary = [lines.length, lines.at(-1), total, upgrades, revision, leaseCount].join();
    const first = history.steps.get(index)?.summary;
    if (first !== undefined) {
      const detail = (): string => `${summary} after entry ${index}, but another had ${first}`;
      judge.expect("members: states are equal", summary === first, pod.program, detail);
      return;
    }
    history.steps.set(index, { lines: lines.length, summary });
    for (const id of lines.slice(history.lines.length)) {
      judge.expect(ONCE, !history.lines.includes(id), pod.program, () => `${id} ran twice`);
      judge.expect(NOT_DONE, !this.#notDone.has(id), pod.program, () => `${id} ran later`);
      history.lines.push(id);
    }
  }

  /** Calls a command. Resolves with its error, if it has failed. */
  async do(caller: Caller, name: "write" | "note", timeoutMs: number): Promise<Error | undefined> {
    const { cluster, instance, program } = caller;
    const id = ++this.#ids;
    const outcome = await outcomeOf(cluster.with({ timeoutMs }).do[name](id));
    const place = this.#historyOf(instance.clusterId).lines.indexOf(id) + 1;
    const detail = (): string => `${id} has the place ${place}, and the answer ${outcome}`;
    if (outcome instanceof Unknown) this.#counts.unknown++;
    else if (outcome instanceof NotDone) {
      this.#counts.failed++;
      this.#notDone.add(id);
      this.#judge.expect(NOT_DONE, place === 0, program, detail);
    } else {
      this.#counts.ok++;
      this.#judge.expect(ONCE, place === outcome, program, detail);
      return undefined;
    }
    return outcome;
  }

  /** Asks for the whole state. Resolves with the error, if that has failed. */
  async ask(caller: Caller, timeoutMs: number): Promise<Error | undefined> {
    const { cluster, instance, program } = caller;
    const before = this.#historyOf(instance.clusterId).lines.length;
    const state = await outcomeOf(cluster.with({ timeoutMs }).ask.state());
    if (state instanceof Error) return state;
    const { lines } = this.#historyOf(instance.clusterId);
    const isRight = state.lines.length >= before && state.lines.every((id, at) => id === lines[at]);
    const detail = (): string => `has [${state.lines}], not ${before} or more of [${lines}]`;
    this.#judge.expect("ask: sees the newest state", isRight, program, detail);
    return undefined;
  }

  /** A restored cluster has the commands up to its backup, and no later ones of the old cluster. */
  checkOrigin({ member, instance, program }: Caller): void {
    const { origin } = member.replica;
    if (origin === undefined) return;
    const old = this.#historyOf(origin.clusterId);
    const kept = old.lines.slice(0, old.steps.get(origin.index)?.lines);
    const has = this.#historyOf(instance.clusterId).lines.filter((id) => old.lines.includes(id));
    const check = "restore: exactly the state of the backup";
    this.#judge.expect(check, `${has}` === `${kept}`, program, () => `[${has}], not [${kept}]`);
  }

  #historyOf(clusterId: number): History {
    const history = this.#histories.get(clusterId) ?? { lines: [], steps: new Map() };
    this.#histories.set(clusterId, history);
    return history;
  }
}
