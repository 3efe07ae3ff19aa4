/** The operator who sets priorities, and the checks of who leads. */

import { CallError, type MachineEvent } from "@holdfast/library";
import { isDifference, MembersError } from "@holdfast/member";
import type { Dice } from "@holdfast/sim";
import { write } from "../calls/machine-calls.ts";
import { TICK_MS } from "../checks/calm.ts";
import type { Check } from "../checks/checks.ts";
import { PRIORITIES } from "../plan.ts";
import type { Scene } from "../scene.ts";
import type { Program } from "../world/program.ts";
import { DRIFT } from "../world/world.ts";

/** As in docs/guide/members.md. */
const STABLE_MS = 10_000;
const DOUBLINGS_MAX = 6;
/** For the calls between members, a transfer, and a second one if the first missed the best. */
const SLACK_MS = 8000;
/** For one call, one transfer and the ticks that see them. */
const AT_ONCE_MS = 2000;
/** A leader may act on an answer that is this old. */
const STALE_MS = 2500;
/** Three of the longest election timeouts. */
const ELECTION_MS = 6000;
/** After this many pauses a leader may count as slow, and hand over whatever the priorities are. */
const PAUSES_MIN = 3;
/** Above all priorities that plans have. */
export const HIGH = 20;

export class Leaders {
  /** The hand-overs that leaders have begun, by the number of their target. */
  readonly handOvers: number[] = [];
  readonly #scene: Scene;
  readonly #dice: Dice;
  readonly #openedAt = new WeakMap<Program, number>();
  readonly #changedAt = new Map<number, number>();
  readonly #changed = new WeakSet<Program>();
  /** The hand-overs by leaders that had been paused often enough to count as slow. */
  #slowHandOvers = 0;

  constructor(scene: Scene) {
    this.#scene = scene;
    this.#dice = scene.world.dice.fork("priorities");
    scene.onPriority = (program, event) => this.#observed(program, event);
  }

  get leader(): Program | undefined {
    return this.#members.find(({ member }) => member?.parts?.replica.status().role === "leader");
  }

  opened(program: Program): void {
    const { now, world, judge } = this.#scene;
    if (program.node === 0) return;
    this.#openedAt.set(program, now);
    this.#changedAt.set(program.node, now);
    const [option, own] = [
      world.hosts[program.node - 1]?.priority,
      listedBy(program, program.node),
    ];
    // One that joins doesn't list itself yet, and one that catches up answers operators already.
    if (own === undefined || this.#changed.has(program)) return;
    judge.expect("priority: a start takes the option", own === option, program, () => `${own}`);
  }

  /** Now and then sets the priority of any member through any other, while the faults last. */
  async change(): Promise<void> {
    const { world } = this.#scene;
    const dice = this.#dice;
    const gapMs = dice.pick([3000, 15_000, 60_000]);
    for (;;) {
      await world.clock.sleep(dice.between(1, 2 * gapMs));
      if (this.#scene.ageMs >= world.plan.faultsMs || world.isOver) return;
      const awake = this.#members.filter(({ isAwake, isClosing }) => isAwake && !isClosing);
      if (awake.length === 0) continue;
      const id = dice.between(1, world.plan.members);
      this.#scene.judge.spawn(this.set(dice.pick(awake), id, dice.pick(PRIORITIES)));
    }
  }

  async set(by: Program, id: number, priority: number): Promise<void> {
    this.#scene.judge.say(by, `sets the priority of ${id} to ${priority}`);
    await by.member?.parts?.port.membership.setPriority(id, priority).catch((error) => {
      if (!(error instanceof MembersError || error instanceof CallError)) throw error;
    });
  }

  /** Once the faults have ended, the best member takes over. */
  async settle(): Promise<void> {
    const { judge, calm } = this.#scene;
    // Each setback takes an election or a hand-over.
    const doublings = Math.min(DOUBLINGS_MAX, calm.elections + this.handOvers.length);
    const limitMs = (STABLE_MS * (1 + 2 ** doublings)) / (1 - DRIFT) + SLACK_MS;
    const better = (): Program | undefined => {
      const own = this.leader ? priorityOf(this.leader) : -1;
      return this.#members.find((one) => priorityOf(one) > own && !isDiffering(one));
    };
    await this.#within(limitMs, () => better() === undefined && this.#isKnownToAll());
    const detail = (): string => `${this.leader?.name} leads, and not ${better()?.name}`;
    judge.expect("priority: the best member leads", better() === undefined, undefined, detail);
    judge.expect("priority: all learn a change", this.#isKnownToAll(), undefined, () => "");
  }

  /** After `settle`. False if members differ: the best one may then become fit at any time. */
  async stay(): Promise<boolean> {
    const { world, judge, calm } = this.#scene;
    if (this.#members.some(isDiffering)) return false;
    // A leader still counts as slow for some seconds after its last pause.
    const count = (): number => calm.elections - this.#slowHandOvers;
    const before = count();
    await world.clock.sleep(STABLE_MS + 2 * AT_ONCE_MS);
    const moves = (): string => `${count() - before} more elections`;
    judge.expect("priority: the best member stays", count() <= before, undefined, moves);
    return true;
  }

  /** The leader gets priority 0, and another member a fresh start. */
  async demote(): Promise<void> {
    const { leader } = this;
    const others = this.#members.filter((one) => one !== leader);
    if (leader === undefined || others.length === 0) return;
    const other = this.#dice.pick(others);
    await this.set(leader, other.node, Math.max(1, priorityOf(other)));
    await this.set(leader, leader.node, 0);
    const isDone = (): boolean => priorityOf(this.leader ?? leader) > 0;
    await this.#within(AT_ONCE_MS, isDone);
    this.#scene.judge.expect("priority: 0 hands over at once", isDone(), leader, () => "it leads");
  }

  /**
   * Of three members, one misses a write, and then the leader crashes. Only the third can win the
   * election, although it has priority 0.
   */
  async leaveToLowest(): Promise<void> {
    const { world, judge, calm } = this.#scene;
    const { leader } = this;
    const [lowest, behind] = this.#dice.shuffled(this.#members.filter((one) => one !== leader));
    if (leader === undefined || lowest === undefined || behind === undefined) return;
    await this.set(leader, leader.node, HIGH);
    await this.set(leader, behind.node, 1);
    await this.set(leader, lowest.node, 0);
    calm.faults++;
    const cut = world.network.cut([{ from: leader.node, to: behind.node }]);
    await write(this.#scene, leader);
    const host = world.hosts.find(({ program }) => program === leader);
    if (host !== undefined) world.kill(host, "all");
    cut.lift();
    const check = (name: Check, isRight: boolean): void =>
      judge.expect(name, isRight, lowest, () => `${this.leader?.name ?? "no member"} leads`);
    await this.#within(ELECTION_MS, () => this.leader !== undefined);
    check("priority: 0 wins if only it has the newest entries", this.leader !== undefined);
    await this.#within(AT_ONCE_MS, () => this.leader === behind);
    check("priority: 0 hands over at once", this.leader === behind);
    calm.faults--;
    if (host !== undefined) world.start(host);
  }

  get #members(): readonly Program[] {
    return this.#scene.world.members.map(({ program }) => program);
  }

  #isKnownToAll(): boolean {
    const members = this.#members;
    return members.every((at) =>
      members.every((one) => listedBy(at, one.node) === priorityOf(one)),
    );
  }

  async #within(limitMs: number, isDone: () => boolean): Promise<void> {
    const deadline = this.#scene.now + limitMs;
    while (!isDone() && this.#scene.now < deadline) await this.#scene.world.clock.sleep(TICK_MS);
  }

  #observed(leader: Program, { subject, text }: MachineEvent): void {
    const { now, judge, calm } = this.#scene;
    if (subject === "") {
      this.#changed.add(leader);
      this.#changedAt.set(leader.node, now);
      return;
    }
    const to = Number(subject);
    judge.say(leader, `hands over to ${to}`);
    this.handOvers.push(to);
    // Like any transfer. `Ordeal` checks that they are few.
    calm.disturb();
    const target = this.#members.find(({ node }) => node === to);
    if (target === undefined) return;
    const [own, other] = [priorityOf(leader), listedBy(target, to)];
    // It has just crashed, or lost its disk.
    if (other === undefined) return;
    const isStale = now - (this.#changedAt.get(to) ?? 0) < STALE_MS;
    const upMs = now - (this.#openedAt.get(target) ?? now);
    const isStable = own === 0 || upMs >= STABLE_MS * (1 - 2 * DRIFT) || upMs < TICK_MS;
    const detail = (): string => `from priority ${own} to ${other}, up for ${upMs} ms`;
    const isSlow = text.endsWith("a faster event loop") && leader.stalls >= PAUSES_MIN;
    if (isSlow) this.#slowHandOvers++;
    const isRight = (other > (isSlow ? 0 : own) || isStale) && isStable;
    judge.expect("priority: only to a better, stable member", isRight, leader, detail);
  }
}

/** What `members.list()` says at this member. Undefined unless it lists that one. */
function listedBy({ member }: Program, id: number): number | undefined {
  return member?.parts?.port.membership.list().find((one) => one.id === id)?.priority;
}

function priorityOf(program: Program): number {
  return listedBy(program, program.node) ?? 0;
}

function isDiffering({ member }: Program): boolean {
  return member?.machine.problems.some((one) => isDifference(one) || one.isTrouble) === true;
}
