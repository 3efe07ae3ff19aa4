/** The timers of the application, and what members say and do about differences between them. */

import { isDeepStrictEqual } from "node:util";
import { type MachineEvent, NotDone, Unknown } from "@holdfast/library";
import { describeStock, newStock, restock } from "../stock.ts";
import type { Member } from "../world/member.ts";
import type { Program } from "../world/program.ts";
import type { Running, World } from "../world/world.ts";
import type { Calm, LedMoment } from "./calm.ts";
import type { Judge } from "./judge.ts";
import { hasPassed } from "./lease-times.ts";
import { canaryIn, type TrueState } from "./true-state.ts";
import type { Truth } from "./truth.ts";

const NOTICE_MS = 10_000;
/** An operator gives members this long to end a difference by themselves. */
const PATIENCE_MS = 12_000;

const LASTING = /its restart|members differ in (?!the store)/;

export class MachineState {
  /** When a member was made to differ; Infinity if none was. */
  strayedAt: number = Number.POSITIVE_INFINITY;
  readonly #world: World;
  readonly #judge: Judge;
  readonly #truth: Truth;
  readonly #calm: Calm;
  readonly #trueState: TrueState;
  /** When each timer was first seen, by the id of its command. */
  readonly #armed = new Map<number, LedMoment>();
  #rung = 0;
  /** The last process that has reported a failed command, by its member and the report. */
  readonly #reporters = new Map<string, Program>();
  /** Since when members have had a reason to report a difference, or have had none. */
  #waits: { readonly isDue: boolean; readonly since: number } | undefined;
  /** The process that an operator has asked to adopt a state, until it answers. */
  #adopter: Program | undefined;
  /** When an operator reacts to the dispute that is open, although faults go on. */
  #reactsAt = Number.POSITIVE_INFINITY;

  constructor(world: World, judge: Judge, truth: Truth, calm: Calm, trueState: TrueState) {
    this.#trueState = trueState;
    this.#world = world;
    this.#judge = judge;
    this.#truth = truth;
    this.#calm = calm;
  }

  observed(program: Program, { kind, text }: MachineEvent): void {
    const judge = this.#judge;
    judge.say(program, text);
    if (kind === "adopted") judge.situations.add("a member takes the copy of another");
    if (kind === "differs") this.#calm.disturb();
    if (kind === "upgraded") judge.situations.add("the cluster upgrades its state");
    if (kind === "command-failed") this.#checkFailure(program, text);
    const isFull = kind === "quota" && this.#world.plan.quotaBytes !== undefined;
    const disk = this.#world.hosts[program.node - 1]?.disk;
    // Only a fault leaves a disk no capacity at all. A disk of the planned size must be enough.
    const isUnsaved = text.includes("No space left") && disk?.faults.currentCapacityBytes === 0;
    const isAlarm = !isFull && !["command-failed", "upgraded", "set-aside"].includes(kind);
    const isTrue = this.strayedAt <= this.#world.scheduler.now && kind !== "unstorable";
    const isKept = !isAlarm || isTrue || judge.excuses("unsaved-state", isUnsaved);
    judge.expect("members: no false alarm", isKept, program, () => text);
  }

  tick(): void {
    this.#checkTimers();
    this.#checkStocks();
    this.#reactToDispute();
    const members = this.#world.members;
    const [first] = members;
    const isDue = this.#world.scheduler.now > this.strayedAt + NOTICE_MS;
    if (first === undefined || !isDue || !this.#calm.isFor(first.program, NOTICE_MS)) return;
    const differs = members.some(({ member }) => member.state.stray !== first.member.state.stray);
    const isMixed = members.some(({ program }) => program.version !== first.program.version);
    const isApart = isMixed && this.#world.plan.upgrade === "alone";
    const isSaid = members.some(({ member }) => member.machine.problems.length > 0);
    const isKept =
      isSaid ||
      !differs ||
      this.#judge.excuses("difference-across-versions", isApart) ||
      this.#judge.excuses("query-before-first-command", this.#isInitial);
    this.#judge.expect("members: a difference is noticed", isKept, undefined, () => "no");
  }

  /** Whether a query has changed a state that the members won't compare before a command. */
  get needsCommand(): boolean {
    return this.#isInitial && this.#world.members.some(({ member }) => member.state.stray !== 0);
  }

  get #isInitial(): boolean {
    return this.#world.members.every(({ member }) => !member.machine.digests.hasHistory);
  }

  /** Why the members aren't known to be equal yet. If that lasts, an operator chooses one. */
  disagreement(): string | undefined {
    if (this.#isAdopting) return "adopt";
    const members = this.#world.members;
    const late = members.find(
      ({ member }) => member.parts?.replica.status().applied !== this.#truth.index,
    );
    const unlike = late === undefined ? unlikeIn(members) : late.program.name;
    const said = members.flatMap(({ program, member }) =>
      member.machine.problems.map(({ text }) => `${program.name}, which ${text}`),
    );
    const { now } = this.#world.scheduler;
    // A changed replay and a dispute are reported until an operator has chosen a state.
    const isDue = unlike !== undefined || said.some((text) => LASTING.test(text));
    const isRestoredHalt =
      said.length === members.length &&
      said.every((text) => text.includes("taken during a difference"));
    // The operator's wait goes on while a restored cluster is halted. Otherwise it would begin
    // again whenever a member is an entry behind, and the operator would never confirm the state.
    const isAwaited = isDue || isRestoredHalt;
    if (isAwaited !== this.#waits?.isDue) this.#waits = { isDue: isAwaited, since: now };
    const isOver = said.length > 0 && now > this.#waits.since + PATIENCE_MS;
    const check = "members: a report of a difference ends";
    if (this.strayedAt <= now) {
      const isKept =
        isDue || !isOver || this.#judge.excuses("backup-of-halted-member", isRestoredHalt);
      this.#judge.expect(check, isKept, undefined, () => `${said}`);
    }
    const isAsked = said.some((text) => text.includes("member adopt"));
    if (isOver && isAsked && late === undefined) this.#adopt(members);
    return said[0] ?? unlike;
  }

  get #isAdopting(): boolean {
    return this.#adopter?.process.isAlive === true;
  }

  /** Otherwise the rest of the faults would hit a machine that takes no calls. */
  #reactToDispute(): void {
    const { members, scheduler, dice } = this.#world;
    const open = members.filter(({ program }) => program.handle !== undefined && program.isAwake);
    const isSaid = open.some(({ member }) =>
      member.machine.problems.some(({ text }) => text.includes("members differ")),
    );
    if (!isSaid) this.#reactsAt = Number.POSITIVE_INFINITY;
    else if (!Number.isFinite(this.#reactsAt))
      this.#reactsAt = scheduler.now + dice.spread(500, PATIENCE_MS);
    else if (scheduler.now > this.#reactsAt) this.#adopt(open);
  }

  #adopt(members: readonly Running[]): void {
    const chosen = members.find(({ program }) => this.#trueState.isHeldBy(program)) ?? members[0];
    const id = chosen?.member.parts?.replica.status().id;
    if (this.#isAdopting || id === undefined) return;
    const { program, member } = this.#world.dice.pick(members);
    this.#adopter = program;
    this.#trueState.isChosen = true;
    this.#judge.say(chosen?.program, "is chosen by the operator");
    this.#judge.situations.add("an operator chooses the state");
    const adopt = async (): Promise<void> => {
      await member.parts?.port.repairs.adopt(id).catch((error: unknown) => {
        // A fault may be in the way. The operator tries again.
        if (!(error instanceof NotDone || error instanceof Unknown)) throw error;
      });
      this.#adopter = undefined;
      this.#reactsAt = Number.POSITIVE_INFINITY;
      this.#waits = undefined;
    };
    this.#judge.spawn(adopt());
  }

  #checkFailure(program: Program, text: string): void {
    const report = `${program.node} ${text}`;
    // After a crash a member may not know of its last entries, and a new disk knows of none.
    const isOld =
      this.#reporters.get(report)?.member?.isClosed === true &&
      !this.#world.retired.has(program.node);
    this.#judge.expect("members: a replay reports no old failure", !isOld, program, () => text);
    this.#reporters.set(report, program);
  }

  #checkStocks(): void {
    for (const { program, member } of this.#world.members) {
      const { stock, restocked = [] } = member.state;
      if (stock === undefined) continue;
      const model = newStock();
      for (const id of restocked) restock(model, id);
      const [got, wanted] = [describeStock(stock), describeStock(model)];
      const check = "do: nothing remains of a command that throws or refuses";
      this.#judge.expect(check, got === wanted, program, () => `${got}, not ${wanted}`);
    }
  }

  #checkTimers(): void {
    const { armed = [], rung = [] } = this.#truth.front?.state ?? {};
    for (const flaw of rung.slice(this.#rung)) {
      this.#judge.expect(
        "at.schedule: fires once, never early",
        flaw === "",
        undefined,
        () => flaw,
      );
    }
    this.#rung = Math.max(this.#rung, rung.length);
    for (const [key, { id, afterMs = 0 }] of armed) {
      const since = this.#armed.get(id) ?? this.#calm.moment;
      this.#armed.set(id, since);
      const isLate = hasPassed(this.#calm, since, afterMs);
      this.#judge.expect("at.schedule: fires on time", !isLate, undefined, () => `${key} of ${id}`);
    }
  }
}

function unlikeIn(members: readonly Running[]): string | undefined {
  const contents = members.map(({ member }) => contentOf(member));
  for (const [at, content] of contents.entries()) {
    const parts = ["state", "keys", "leases"] as const;
    const part = parts.find((name) => !isDeepStrictEqual(content[name], contents[0]?.[name]));
    if (part !== undefined)
      return `the ${part} of ${members[at]?.program.name} and ${members[0]?.program.name}`;
  }
  return undefined;
}

function contentOf(member: Member): Record<"state" | "keys" | "leases", unknown> {
  const { state, store } = member;
  const leases = store.leases
    .leaseIds()
    .toSorted()
    .map((id) => [id, store.leases.lease(id)?.deadlineMs]);
  // The name `__proto__` gives `kept` a prototype, which would be compared by its identity.
  const kept = [Object.entries(state.kept), { ...Object.getPrototypeOf(state.kept) }];
  return {
    state: { ...state, kept },
    keys: [member.pairsAt(store.revision), canaryIn(member)],
    leases,
  };
}
