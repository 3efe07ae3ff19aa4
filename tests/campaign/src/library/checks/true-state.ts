/**
 * Knows which members have the true state and the true store, and checks that only an operator
 * replaces either, and that a file keeps what is replaced.
 *
 * Faults leave marks. A part is true if it has none, except that a command may have the effect of
 * the changed code if that was running when the command was first applied: then either is right.
 */

import type { MachineEvent } from "@holdfast/library";
import type { CopyFolder } from "@holdfast/member";
import { folderIn } from "../world/copy-folder.ts";
import { CANARY_BYTES, type Member } from "../world/member.ts";
import type { Program } from "../world/program.ts";
import type { World } from "../world/world.ts";
import type { Judge } from "./judge.ts";
import type { Truth } from "./truth.ts";

/** The key in which bits flip. */
export const CANARY = "canary";
const CANARY_KEY = Uint8Array.from(CANARY, (letter) => letter.charCodeAt(0));
export const CANARY_VALUE: string = "c".repeat(CANARY_BYTES);

type Part = "state" | "store";

export class TrueState {
  /** An operator has called `adopt`, which may replace anything. */
  isChosen = false;
  /** A snapshot has carried a wrong state to a majority of the members. */
  isOverrun = false;
  readonly #world: World;
  readonly #judge: Judge;
  readonly #truth: Truth;
  /** The processes that have installed a snapshot, apart from their own at the start. */
  readonly #installers = new WeakSet<Program>();
  /** By machine and path. */
  readonly #files = new Map<number, Map<string, readonly Uint8Array[]>>();
  /** The commands that were first applied while no process had the changed code. */
  readonly #history = new Set<number>();
  #lines = 0;

  constructor(world: World, judge: Judge, truth: Truth) {
    this.#world = world;
    this.#judge = judge;
    this.#truth = truth;
  }

  isHeldBy({ member }: Program, part?: Part): boolean {
    if (member === undefined) return false;
    const { stray, edited } = member.state;
    const hasState = (): boolean => stray === 0 && !edited.some((id) => this.#history.has(id));
    const hasStore = (): boolean => canaryIn(member).every(isSoundCanary);
    return (part === "store" || hasState()) && (part === "state" || hasStore());
  }

  /** Its changed code has replayed commands that the earlier code had carried out. */
  hasRewritten(program: Program): boolean {
    const isRewritten = program.member?.state.edited.some((id) => this.#history.has(id)) === true;
    return isRewritten && program.isEdited && !this.#installers.has(program);
  }

  applied(): void {
    const hasEdited = this.#world.hosts.some((host) => host.program?.isEdited === true);
    if (!hasEdited)
      for (const { id } of this.#truth.lines.slice(this.#lines)) this.#history.add(id);
    this.#lines = this.#truth.lines.length;
  }

  restored(program: Program): void {
    const { members, plan } = this.#world;
    const stray = program.member?.state.stray ?? 0;
    const alike = members.filter(({ member }) => member.state.stray === stray);
    this.isOverrun ||= stray !== 0 && 2 * alike.length > plan.members;
    if (program.handle !== undefined) this.#installers.add(program);
    this.applied();
  }

  observed(program: Program, { kind, text }: MachineEvent): void {
    if (kind !== "adopted" && kind !== "set-aside") return;
    const judge = this.#judge;
    const isKept = this.#filesOf(program).has(/its own is in ([^;]+)/.exec(text)?.[1] ?? "");
    judge.expect("members: a replaced state is kept", isKept, program, () => text);
    if (kind === "adopted")
      judge.expect(
        "members: only an operator replaces a state",
        this.isChosen,
        program,
        () => text,
      );
  }

  folderOf(program: Program): CopyFolder {
    return folderIn(this.#filesOf(program));
  }

  #filesOf({ node }: Program): Map<string, readonly Uint8Array[]> {
    const files = this.#files.get(node) ?? new Map<string, readonly Uint8Array[]>();
    this.#files.set(node, files);
    return files;
  }
}

/** Its values, newest first, as bytes in the store's own memory. */
export function canaryIn({ store }: Member): readonly Uint8Array[] {
  const values: Uint8Array[] = [];
  store.history(CANARY_KEY, ({ version, value }) => version === 0 || values.push(value) > 0);
  return values;
}

export function isSoundCanary(value: Uint8Array | string | undefined): boolean {
  const text = value instanceof Uint8Array ? String.fromCharCode(...value) : value;
  return text === undefined || text === CANARY_VALUE;
}
