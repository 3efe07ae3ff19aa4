/**
 * Knows which members have the true state and the true store, and checks that none loses them.
 *
 * Faults leave marks. A part is true if it has none, except that a command may have the effect of
 * the changed code if that was running when the command was first applied: then either is right.
 */

import type { MachineEvent } from "@holdfast/cluster";
import type { CopyFolder } from "@holdfast/member";
import { CANARY_BYTES, type Member } from "../world/member.ts";
import type { Program } from "../world/program.ts";
import type { World } from "../world/world.ts";
import type { Judge } from "./judge.ts";
import type { Truth } from "./truth.ts";

/** The key in which bits flip. */
export const CANARY = "canary";
const CANARY_KEY = Uint8Array.from(CANARY, (letter) => letter.charCodeAt(0));
export const CANARY_VALUE: string = "c".repeat(CANARY_BYTES);

const PARTS = ["state", "store"] as const;
type Part = (typeof PARTS)[number];

interface KeptFile {
  readonly chunks: readonly Uint8Array[];
  /** It has the true part, and its member hasn't had that since. */
  isNeeded: boolean;
}

/** What is known about one process. */
interface Holder {
  /** As of its last entry. */
  readonly has: Record<Part, boolean>;
  /** The file that it has written last, by part. */
  readonly wrote: Map<Part, string>;
  hasInstalled: boolean;
  /** A majority that has the true state, and the other code, has outvoted its state. */
  isRejected: boolean;
}

export class TrueState {
  /** An operator has called `adopt`, which may replace anything. */
  isChosen = false;
  /** A snapshot has carried a wrong state to a majority of the members. */
  isOverrun = false;
  /** The members that an operator has removed. They come back with their data. */
  readonly removed: Set<number> = new Set();
  readonly #world: World;
  readonly #judge: Judge;
  readonly #truth: Truth;
  readonly #holders = new WeakMap<Program, Holder>();
  /** By machine and name. */
  readonly #files = new Map<number, Map<string, KeptFile>>();
  /** The first file of a repair, by machine and part. */
  readonly #firstFiles = new Map<string, KeptFile | undefined>();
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
    return isRewritten && program.isEdited && !this.#holderOf(program).hasInstalled;
  }

  /** Also call it after a fault has changed the member. */
  applied(program: Program): void {
    const hasEdited = this.#world.hosts.some((host) => host.program?.isEdited === true);
    if (!hasEdited)
      for (const { id } of this.#truth.lines.slice(this.#lines)) this.#history.add(id);
    this.#lines = this.#truth.lines.length;
    for (const part of PARTS) {
      const has = this.isHeldBy(program, part);
      this.#holderOf(program).has[part] = has && hasData(program.member, part);
      for (const [name, file] of this.#filesOf(program))
        if (has && name.startsWith(part)) file.isNeeded = false;
    }
  }

  /** Raft leaves a member that lags behind no choice, so its own state must be in a file then. */
  restored(program: Program): void {
    const holder = this.#holderOf(program);
    for (const part of PARTS) {
      if (!holder.has[part] || this.isHeldBy(program, part)) continue;
      const isKept = this.#filesOf(program).has(holder.wrote.get(part) ?? "");
      this.#judge.expect(
        "members: a replaced state is kept",
        isKept,
        program,
        () => `a snapshot has replaced its ${part}`,
      );
    }
    const { members, plan } = this.#world;
    const stray = program.member?.state.stray ?? 0;
    const alike = members.filter(({ member }) => member.state.stray === stray);
    this.isOverrun ||= stray !== 0 && 2 * alike.length > plan.members;
    holder.hasInstalled = true;
    holder.isRejected = false;
    this.applied(program);
  }

  observed(program: Program, { kind, text }: MachineEvent): void {
    if (kind === "differs" && text.includes("takes their copy")) this.#outvoted(program);
    if (kind !== "adopted") return;
    const part = text.startsWith("has taken the store") ? "store" : "state";
    const holder = this.#holderOf(program);
    const { has, wrote } = holder;
    const file = this.#filesOf(program).get(wrote.get(part) ?? "");
    this.#judge.expect(
      "members: a replaced state is kept",
      file !== undefined || this.isChosen,
      program,
      () => text,
    );
    const place = `${program.node} ${part}`;
    if (!this.#firstFiles.has(place)) this.#firstFiles.set(place, file);
    const isChanged = program.member?.machine.problems.some((one) => /its restart/.test(one.text));
    const mayTake = this.isChosen || part === "store" || isChanged !== true;
    this.#judge.expect("members: a changed replay isn't ready", mayTake, program, () => text);
    const wasRejected = part === "state" && holder.isRejected;
    if (part === "state") holder.isRejected = false;
    const isLost = has[part] && !wasRejected && !this.isHeldBy(program, part) && !this.isChosen;
    const isKept =
      !isLost || this.#judge.excuses("removed-true-state", this.removed.has(program.node));
    this.#judge.expect("members: no repair replaces the true state", isKept, program, () => text);
  }

  /** The folder outlasts the process, like a disk that syncs at once. */
  folderOf(program: Program): CopyFolder {
    const files = this.#filesOf(program);
    return {
      names: async () => [...files.keys()],
      pathOf: (name) => `differing/${name}`,
      write: async (name, source) => {
        const part = PARTS.find((one) => name.startsWith(one) && !name.endsWith(".info"));
        const isNeeded = part !== undefined && this.isHeldBy(program, part);
        const chunks: Uint8Array[] = [];
        for await (const chunk of source) chunks.push(chunk);
        files.set(name, { chunks, isNeeded });
        if (part !== undefined) this.#holderOf(program).wrote.set(part, name);
      },
      async *read(name) {
        yield* files.get(name)?.chunks ?? [];
      },
      remove: async (name) => {
        const file = files.get(name);
        const mayGo =
          file === undefined || (!file.isNeeded && ![...this.#firstFiles.values()].includes(file));
        this.#judge.expect(
          "members: a replaced state is kept",
          mayGo || this.isChosen || this.#excusesRemoval(program, name),
          program,
          () => `removes ${name}`,
        );
        files.delete(name);
      },
    };
  }

  /** Either effect of a changed command is right only until the cluster has decided for one. */
  #outvoted(program: Program): void {
    const { programs, plan } = this.#world;
    const others = programs.filter(
      (one) => one.isEdited !== program.isEdited && this.isHeldBy(one, "state"),
    );
    this.#holderOf(program).isRejected ||= 2 * others.length > plan.members;
  }

  /** The exemption never covers the last file that has the true state. */
  #excusesRemoval({ node }: Program, name: string): boolean {
    const isKeptElsewhere = [...this.#files]
      .flatMap(([owner, files]) => (owner === node ? [] : [...files]))
      .some(([other, { isNeeded }]) => isNeeded && other.startsWith("state"));
    const wasBypassed = this.removed.has(node) && this.isOverrun;
    const applies = /^state-.*-unchecked$/.test(name) && wasBypassed && isKeptElsewhere;
    return this.#judge.excuses("removed-unchecked-state", applies);
  }

  #filesOf({ node }: Program): Map<string, KeptFile> {
    const files = this.#files.get(node) ?? new Map<string, KeptFile>();
    this.#files.set(node, files);
    return files;
  }

  #holderOf(program: Program): Holder {
    const holder = this.#holders.get(program) ?? {
      has: { state: false, store: false },
      wrote: new Map(),
      hasInstalled: false,
      isRejected: false,
    };
    this.#holders.set(program, holder);
    return holder;
  }
}

function hasData(member: Member | undefined, part: Part): boolean {
  return part === "state"
    ? (member?.state.lines.length ?? 0) > 0
    : (member?.store.revision ?? 0) > 1;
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
