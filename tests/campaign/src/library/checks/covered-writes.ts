/**
 * Checks that no acknowledged write vanishes once a comparison has covered it (application-11).
 *
 * Changed code and time zones give a command another effect on some members, and leave a mark of
 * that in the state. Any member that serves may have acknowledged the effects that it has. From the
 * moment at which its report about them is in the log, no member may answer from a state that has
 * other effects, until an operator adopts one.
 */

import type { Index } from "@holdfast/raft";
import type { Member } from "../world/member.ts";
import type { Program } from "../world/program.ts";
import type { World } from "../world/world.ts";
import type { Judge } from "./judge.ts";
import type { TrueState } from "./true-state.ts";

/** What a member that served has had at a check. */
interface Claim {
  readonly check: Index;
  readonly program: Program;
  readonly id: number;
  readonly lines: number;
  readonly effects: string;
  readonly isApart: boolean;
  /** The entry of its report, once the log has that. */
  coveredAt?: Index;
}

export class CoveredWrites {
  readonly #world: World;
  readonly #judge: Judge;
  readonly #trueState: Pick<TrueState, "isChosen">;
  #claims: Claim[] = [];
  /** The last entry that each member has applied. */
  readonly #applied = new WeakMap<Member, Index>();
  /** The last copy that all members take. */
  #copy: Index = 0;

  constructor(world: World, judge: Judge, trueState: Pick<TrueState, "isChosen">) {
    this.#world = world;
    this.#judge = judge;
    this.#trueState = trueState;
  }

  applied(program: Program, member: Member, index: Index): void {
    const { digests, agreement, problems } = member.machine;
    const id = member.parts?.replica.coreStatus().id;
    const last = digests.checks.at(-1);
    this.#applied.set(member, index);
    if (agreement.copies.taken > this.#copy) {
      this.#copy = agreement.copies.taken;
      if (this.#trueState.isChosen) this.#claims = [];
    }
    const isWhole = last?.index === index && last.from?.length === 0 && last.round?.length === 1;
    const isServing = problems.length === 0 && agreement.copies.taken === this.#copy;
    if (isWhole && isServing && id !== undefined) {
      const lines = member.state.lines.length;
      const [effects, isApart] = [effectsOf(member, lines), this.#isApart(program)];
      this.#claims.push({ check: index, program, id, lines, effects, isApart });
    }
    for (const claim of this.#claims) {
      if (claim.coveredAt !== undefined) continue;
      const reports = digests.checks.find((one) => one.index === claim.check)?.reports;
      if (reports?.get("state")?.has(claim.id)) this.#cover(claim, index);
    }
  }

  /** A query runs on this member. */
  asked(program: Program, member: Member): void {
    const applied = this.#applied.get(member) ?? 0;
    const lost = this.#claims.find(
      ({ coveredAt = Number.POSITIVE_INFINITY, lines, effects }) =>
        coveredAt <= applied && effectsOf(member, lines) !== effects,
    );
    const isStarting = (): boolean =>
      member.parts === undefined || member.machine.problems.some((one) => one.isTrouble);
    const isKept =
      lost === undefined ||
      this.#judge.excuses("peek-before-comparison", member.isPeeking && isStarting()) ||
      this.#judge.excuses("write-across-versions", lost.isApart || this.#isApart(lost.program));
    const detail = (): string =>
      `it has ${effectsOf(member, lost?.lines ?? 0)}, but ${lost?.program.name} has served ${lost?.effects} at entry ${lost?.check}`;
    this.#judge.expect("members: a compared write stays", isKept, program, detail);
  }

  /** Whether some member runs a version that can't be compared with that of this process. */
  #isApart({ version }: Program): boolean {
    const { plan, members } = this.#world;
    return plan.upgrade === "alone" && members.some(({ program }) => program.version !== version);
  }

  /** A claim includes the earlier ones of its process, so a long run keeps only a few. */
  #cover(claim: Claim, index: Index): void {
    claim.coveredAt = index;
    const own = this.#claims.filter(({ program }) => program === claim.program);
    const outdated = own.slice(0, -3).filter(({ check }) => check < claim.check);
    this.#claims = this.#claims.filter((one) => !outdated.includes(one));
  }
}

/** The marks that faults have left on the first commands. */
function effectsOf({ state }: Member, count: number): string {
  const { lines, edited, zoned = [] } = state;
  const isEarly = (id: number): boolean => lines.indexOf(id) < count;
  return JSON.stringify([edited.filter(isEarly), zoned.filter(([id]) => isEarly(id))]);
}
