/** The timers of the application, and what members say and do about differences between them. */

import { isDeepStrictEqual } from "node:util";
import type { MachineEvent } from "@holdfast/cluster/internal";
import type { Member } from "../world/member.ts";
import type { Program } from "../world/program.ts";
import type { World } from "../world/world.ts";
import type { Calm, LedMoment } from "./calm.ts";
import type { Judge } from "./judge.ts";
import { hasPassed } from "./lease-times.ts";
import type { Truth } from "./truth.ts";

const ALL = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
const NOTICE_MS = 10_000;

export class MachineState {
  /** When a member was made to differ; Infinity if none was. */
  strayedAt: number = Number.POSITIVE_INFINITY;
  readonly #world: World;
  readonly #judge: Judge;
  readonly #truth: Truth;
  readonly #calm: Calm;
  /** When each timer was first seen, by the id of its command. */
  readonly #armed = new Map<number, LedMoment>();
  #rung = 0;
  #adoption: "none" | "running" | "done" = "none";

  constructor(world: World, judge: Judge, truth: Truth, calm: Calm) {
    this.#world = world;
    this.#judge = judge;
    this.#truth = truth;
    this.#calm = calm;
  }

  observed(program: Program, { kind, text }: MachineEvent): void {
    const judge = this.#judge;
    judge.say(program, text);
    if (kind === "adopted") judge.situations.add("a member takes the copy of another");
    if (kind === "upgraded") judge.situations.add("the cluster upgrades its state");
    const isFull = kind === "quota" && this.#world.plan.quotaBytes !== undefined;
    const isAlarm = !isFull && !["command-failed", "upgraded"].includes(kind);
    const isTrue = this.strayedAt <= this.#world.scheduler.now && kind !== "unstorable";
    judge.expect("members: no false alarm", !isAlarm || isTrue, program, () => text);
  }

  tick(): void {
    this.#checkTimers();
    const members = this.#members();
    const [first] = members;
    const isDue = this.#world.scheduler.now > this.strayedAt + NOTICE_MS;
    if (first === undefined || !isDue || !this.#calm.isFor(first.program, NOTICE_MS)) return;
    const differs = members.some(({ member }) => member.state.stray !== first.member.state.stray);
    const isSaid = members.some(({ member }) => member.machine.problems.length > 0);
    this.#judge.expect(
      "members: a difference is noticed",
      isSaid || !differs,
      undefined,
      () => "no",
    );
  }

  /**
   * Why the members aren't known to be equal yet. If they say that no majority agrees, an operator
   * chooses one.
   */
  disagreement(): string | undefined {
    if (this.#adoption === "running") return "adopt";
    const members = this.#members();
    const [first] = members;
    for (const { program, member } of members) {
      const [problem] = member.machine.problems;
      if (problem?.text.includes("member adopt") === true) this.#adopt(program, member);
      if (problem !== undefined) return `${program.name}, which ${problem.text}`;
      if (member.parts?.replica.status().applied !== this.#truth.index) return program.name;
    }
    const contents = members.map(({ member }) => contentOf(member));
    for (const [at, content] of contents.entries()) {
      const parts = ["state", "keys", "leases"] as const;
      const part = parts.find((name) => !isDeepStrictEqual(content[name], contents[0]?.[name]));
      if (part !== undefined)
        return `the ${part} of ${members[at]?.program.name} and ${first?.program.name}`;
    }
    return undefined;
  }

  #adopt(program: Program, member: Member): void {
    if (this.#adoption !== "none") return;
    this.#adoption = "running";
    this.#judge.say(program, "is chosen by the operator");
    this.#judge.situations.add("an operator chooses the state");
    const adopt = async (): Promise<void> => {
      await member.parts?.port.adopt(member.parts.replica.status().id);
      this.#adoption = "done";
    };
    this.#judge.spawn(adopt());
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

  #members(): readonly { readonly program: Program; readonly member: Member }[] {
    return this.#world.programs.flatMap((program) => {
      const { member } = program;
      return member === undefined ? [] : [{ program, member }];
    });
  }
}

function contentOf({ state, store }: Member): Record<"state" | "keys" | "leases", unknown> {
  const leases = store
    .leaseIds()
    .toSorted()
    .map((id) => [id, store.lease(id)?.deadlineMs]);
  // The name `__proto__` gives `kept` a prototype, which would be compared by its identity.
  const kept = [Object.entries(state.kept), { ...Object.getPrototypeOf(state.kept) }];
  return { state: { ...state, kept }, keys: store.range(ALL), leases };
}
