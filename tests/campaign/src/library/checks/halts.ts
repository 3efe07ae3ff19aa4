/** What a member must stop doing once it knows, or could know, that its state is wrong. */

import type { Member } from "../world/member.ts";
import type { Program } from "../world/program.ts";
import type { Running, World } from "../world/world.ts";
import type { Calm } from "./calm.ts";
import type { Judge } from "./judge.ts";
import { CANARY, isSoundCanary, type TrueState } from "./true-state.ts";

const SILENT = "members: a halted one answers nothing";
/** For clients to leave a member that doesn't serve, and for its leadership to move. */
const LEAVE_MS = 2000;

const isFinal = ({ text }: { readonly text: string }): boolean =>
  /doesn't serve that state|either may be right|taken during a difference/.test(text);
const isDispute = ({ text }: { readonly text: string }): boolean => text.includes("members differ");

export class Halts {
  readonly #world: World;
  readonly #judge: Judge;
  readonly #calm: Calm;
  readonly #trueState: TrueState;
  /** Since when each member has been halted, while no fault was in effect. */
  readonly #haltedAt = new Map<Program, number>();
  /** Since when each member has had no halted peer, and thus a successor. */
  readonly #successorAt = new WeakMap<Program, number>();
  /** The processes that have started since the last fault of a member was in effect. */
  readonly #undisturbed = new WeakMap<Program, boolean>();

  constructor(world: World, judge: Judge, calm: Calm, trueState: TrueState) {
    this.#world = world;
    this.#judge = judge;
    this.#calm = calm;
    this.#trueState = trueState;
  }

  /** A query runs, for whichever caller. */
  asked(program: Program): void {
    const isAllowed = program.member?.isHalted !== true;
    this.#judge.expect(SILENT, isAllowed, program, () => "a query");
  }

  tick(): void {
    const { members } = this.#world;
    for (const one of members) {
      this.#checkHalted(one);
      this.#checkReady(one, members);
    }
  }

  #checkHalted({ program, member }: Running): void {
    const judge = this.#judge;
    const { now } = this.#world.scheduler;
    if (member.isHalted && program.isAwake && !program.isClosing) this.#readCanary(program, member);
    const replica = member.parts?.replica;
    const sizes = [this.#world.members.length, replica?.members.voters.length];
    const isAllUp = this.#calm.faults === 0 && sizes.every((n) => n === this.#world.plan.members);
    const others = this.#world.members.filter((one) => one.member !== member);
    const successorAt = this.#noteSuccessor(program, others);
    // If all refuse their replays, clients and leadership stay, because the store goes on.
    const { problems } = member.machine;
    const isAlone = others.every((one) => one.member.isHalted) && problems.some(isFinal);
    const mayStay = isAlone || problems.some(isDispute);
    if (problems.some(isDispute)) judge.situations.add("members are in a dispute");
    if (!member.isHalted || !isAllUp || program.isClosing || mayStay)
      this.#haltedAt.delete(program);
    else if (!this.#haltedAt.has(program)) this.#haltedAt.set(program, now);
    if (now < (this.#haltedAt.get(program) ?? now) + LEAVE_MS) return;
    const served = this.#world.programs.filter(
      ({ client, isAwake }) => isAwake && client?.member === `member${program.node}:1`,
    );
    const isLeft = served.every((one) => this.#world.connectionsOf(one).some((to) => to.isStalled));
    judge.expect("members: a halted one loses its clients", isLeft, program, () => "a client");
    // The leader learns only from its next comparison that a halted peer serves again.
    if (now < successorAt + LEAVE_MS) return;
    // An election or an operator may give it the leadership back for a moment.
    const isLeading = replica?.status().role === "leader" && now > this.#calm.electedAt + LEAVE_MS;
    judge.expect("members: a halted one stops leading", !isLeading, program, () => "it leads");
  }

  /** Returns since when this member has had a successor, or infinity. */
  #noteSuccessor(program: Program, others: readonly Running[]): number {
    if (others.length === 0 || others.some((one) => one.member.isHalted))
      this.#successorAt.delete(program);
    else if (!this.#successorAt.has(program))
      this.#successorAt.set(program, this.#world.scheduler.now);
    return this.#successorAt.get(program) ?? Number.POSITIVE_INFINITY;
  }

  /** The answer may come from an adopted store, but not from the one that is disputed now. */
  #readCanary(program: Program, member: Member): void {
    const isDisputed = (): boolean =>
      member.machine.problems.some(({ text }) => text.includes("differ in the store"));
    if (!isDisputed()) return;
    const check = (item: { readonly value: unknown } | undefined): void => {
      const isRight = isSoundCanary(String(item?.value)) || !isDisputed();
      this.#judge.expect(SILENT, isRight, program, () => "a get");
    };
    program.after(0, () =>
      program.cluster.kv.get(CANARY, { timeoutMs: 200 }).then(check, () => {}),
    );
  }

  /** A process whose changed code has rewritten history must halt the rollout. */
  #checkReady({ program, member }: Running, members: readonly Running[]): void {
    const isUndisturbed = this.#calm.faults === 0 && this.#undisturbed.get(program) !== false;
    this.#undisturbed.set(program, isUndisturbed);
    if (!isUndisturbed || !this.#trueState.hasRewritten(program)) return;
    // Only a member that hasn't restarted is evidence about entries that no check has covered.
    const live = members.filter(
      ({ member: one }) => one.machine.agreement.verdicts.basis.state === "live",
    );
    const canTell =
      live.length > 0 &&
      live.every((one) => this.#trueState.isHeldBy(one.program, "state") && !one.program.isClosing);
    const isCompared = member.machine.application.agreed !== undefined;
    if (!canTell || !isCompared) this.#undisturbed.set(program, false);
    else {
      const hasTrouble =
        member.parts?.replica.status().trouble !== undefined ||
        member.machine.problems.some(({ isTrouble }) => isTrouble);
      this.#judge.expect(
        "members: a changed replay isn't ready",
        hasTrouble ||
          this.#judge.excuses("replay-across-versions", this.#world.plan.upgrade === "alone"),
        program,
        () => "it is",
      );
    }
  }
}
