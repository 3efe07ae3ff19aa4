/** Shared maps: their copies, writes and changes, compared with the history of the store. */

import type { NotDone, SharedMap } from "@holdfast/library";
import type { Ending } from "../checks/calls.ts";
import { type KeyState, type KeyView, mapOf, valueFor } from "../checks/key-view.ts";
import { type Change, cut } from "../checks/truth.ts";
import type { Scene } from "../scene.ts";
import type { Program } from "../world/program.ts";
import { checkDeleted, followTtl, WRITE_FAILS, writeValue } from "./writes.ts";

/** How long a member waits for a leader before it opens a map from its local copy. */
const PATIENCE_MS = 3900;
/** By then a member knows that it has lost its leader, and has looked. */
const LEADERLESS_MS = 2500;

export class MapCalls {
  readonly #scene: Scene;
  readonly #copies = new Map<SharedMap<string>, Copy>();
  /** The order of the keys in each content that was seen. */
  readonly #orders = new Map<string, string>();
  /** The maps that were asked for, each with its process. Later calls share the first one's map. */
  readonly #asked = new Set<string>();
  /** The processes in which a map has waited that long. */
  readonly #patient = new Set<Program>();

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  /** The number of maps that a process has open. */
  countOf(program: Program): number {
    return [...this.#copies.values()].filter((copy) => copy.program === program).length;
  }

  async call(program: Program): Promise<void> {
    const scene = this.#scene;
    const isTimed = program.dice.chance(8);
    const name = isTimed ? "timed" : this.#nameFor(program);
    const { revision } = scene.truth;
    const isFirst = !this.#asked.has(`${program.name} ${name}`);
    this.#asked.add(`${program.name} ${name}`);
    const opened = await this.#open(program, name, isFirst);
    if (opened.kind !== "ok") return;
    const map = opened.value;
    const copy = this.#copies.get(map) ?? new Copy(scene, program, name, map, this.#orders);
    this.#copies.set(map, copy);
    copy.look();
    if (isFirst) this.#checkCurrent(copy, revision);
    if (isTimed) return copy.setTimed();
    const key = program.dice.pick(["1", "2", "3", "1/2"]);
    await program.dice.weighted([
      [6, () => copy.set(key)],
      [2, () => copy.delete(key)],
      [copy.followers < 2 ? 1 : 0, () => copy.follow()],
    ])();
  }

  /** The usual maps are open soon, so a member that has lost its leader also opens a new one. */
  #nameFor(program: Program): string {
    const status = program.member?.parts?.replica.status();
    const isCutOff = status?.leader === 0 && status.leaderHeardMsAgo !== undefined;
    return isCutOff && program.dice.chance(50) ? "late" : this.#scene.nameFor("maps", program);
  }

  async #open(
    program: Program,
    name: string,
    isFirst: boolean,
  ): Promise<Ending<SharedMap<string>>> {
    const { calls, judge, now: beganAt } = this.#scene;
    const { clock, member } = program;
    const beganMs = clock.now();
    const spec = { text: `map ${name}`, fails: ["not-done"] as const };
    const opened = await calls.make(program, spec, () => program.cluster.map<string>(name));
    if (member?.parts === undefined) return opened;
    if (clock.now() - beganMs >= PATIENCE_MS) this.#patient.add(program);
    const { port, replica } = member.parts;
    const { leader, leaderHeardMsAgo = Number.POSITIVE_INFINITY, applied } = replica.status();
    const isCutOff = leader === 0 && leaderHeardMsAgo > LEADERLESS_MS;
    const hasCopy = applied > 0 && !member.isHalted && port.store.reads.hasState;
    if (isFirst && isCutOff && hasCopy && program.steadySince <= beganAt) {
      const isLate = opened.kind !== "ok" && (opened.error as NotDone).reason === "no-leader";
      judge.expect("map: opens without a majority", !isLate, program, () => name);
      if (opened.kind === "ok") judge.situations.add("a map opens from the local copy");
    }
    return opened;
  }

  #checkCurrent(copy: Copy, revision: number): void {
    const isRight = copy.hasReached(revision) || this.#patient.has(copy.program);
    const check = "map: opens current, unless it has waited for a leader";
    this.#scene.judge.expect(check, isRight, copy.program, () => `it lacks revision ${revision}`);
  }
}

/** A map in one process. */
class Copy {
  readonly program: Program;
  followers = 0;
  readonly #scene: Scene;
  readonly #name: string;
  readonly #map: SharedMap<string>;
  readonly #view: KeyView;
  readonly #orders: Map<string, string>;
  /** It was at least as new as this when it was last looked at. */
  #revision = 0;

  constructor(
    scene: Scene,
    program: Program,
    name: string,
    map: SharedMap<string>,
    orders: Map<string, string>,
  ) {
    this.program = program;
    this.#scene = scene;
    this.#name = name;
    this.#map = map;
    this.#orders = orders;
    this.#view = scene.mapViewOf(name);
    scene.demand(program, ({ revision }) => {
      const isFresh = this.hasReached(revision);
      scene.judge.expect("map.get: is milliseconds old", isFresh, program, () => this.#text());
    });
    if (scene.world.has("large")) scene.judge.spawn(this.#lookAtEachChange());
  }

  hasReached(revision: number): boolean {
    return this.#statesOf(this.#map, revision).length > 0;
  }

  /** Returns the states of the map that the copy may be in. */
  look(): readonly KeyState[] {
    const { judge } = this.#scene;
    const states = this.#statesOf(this.#map, this.#revision);
    const detail = (): string => `${this.#text()}, after revision ${this.#revision}`;
    judge.expect("map.get: a state that the map has had", states.length > 0, this.program, detail);
    this.#revision = Math.max(this.#revision, states[0]?.revision ?? 0);
    const order = [...this.#map.keys()].map(cut).join();
    const first = this.#orders.get(this.#text()) ?? order;
    this.#orders.set(this.#text(), first);
    judge.expect(
      "map.get: the same order everywhere",
      order === first,
      this.program,
      () => `${order}, not ${first}`,
    );
    return states;
  }

  async set(key: string, options: { readonly ttlMs?: number } = {}): Promise<void> {
    const scene = this.#scene;
    const { program } = this;
    const { item, json } = valueFor(scene.nextId(), this.#name);
    const limits = scene.limitsFor(program);
    const spec = { ...limits, json, text: `map.set ${this.#name} ${key}` };
    const call = (): Promise<void> => this.#map.set(key, item, { ...limits, ...options });
    const ending = await writeValue(scene, program, spec, call);
    if (ending.kind !== "ok") return;
    const { changes } = scene.truth;
    const put = changes.findLast(({ value }) => value?.endsWith(json));
    const last = changes.findLast((one) => one.key === put?.key && one.revision < put.revision);
    const isApart = (mapOf(last?.value) ?? this.#name) === this.#name;
    scene.judge.expect(
      "map.set: leaves other maps alone",
      isApart,
      program,
      () => `${last?.value}`,
    );
    if (program.isClosing) return;
    const isShown = put !== undefined && this.#statesOf(this.#map, put.revision).length > 0;
    scene.judge.expect(
      "map.get: has its own writes",
      isShown,
      program,
      () => `${this.#text()} lacks ${item}`,
    );
  }

  setTimed(): Promise<void> {
    const key = String(this.#scene.nextId());
    const ttlMs = this.program.dice.between(1, 3000);
    followTtl(this.#scene, `${this.#name}/${key}`, ttlMs);
    return this.set(key, { ttlMs });
  }

  async delete(key: string): Promise<void> {
    const scene = this.#scene;
    const { program } = this;
    const before = scene.truth.revision;
    const spec = { text: `map.delete ${this.#name} ${key}`, fails: WRITE_FAILS };
    const ending = await scene.calls.settle(program, spec, () => this.#map.delete(key));
    if (ending.kind !== "ok" || program.isClosing) return;
    checkDeleted(scene, program, { view: this.#view, key }, before, Number(ending.value));
    const isOld = (item: Change): boolean => item.key === key && item.revision <= before;
    const isShown = this.look().some(({ items }) => !items.some(isOld));
    scene.judge.expect(
      "map.get: has its own writes",
      isShown,
      program,
      () => `${this.#text()} has ${key}`,
    );
  }

  /** Keeps a mirror by the changes alone. The loop ends with `close`. */
  async follow(): Promise<void> {
    const { judge, truth, calls } = this.#scene;
    const { program } = this;
    this.followers++;
    const mirror = new Map(this.#map);
    // The copy may be in several states that look alike.
    let places = this.look().map(({ changes }) => changes);
    const changes = this.#map.changes();
    const end = this.#scene.demand(program, ({ revision }) => {
      const isWhole = this.#statesOf(mirror, revision).length > 0;
      judge.expect("map.changes: each change in order", isWhole, program, () => contentOf(mirror));
    });
    const spec = {
      text: `map.changes ${this.#name}`,
      fails: [],
      timeoutMs: Number.POSITIVE_INFINITY,
    };
    await calls.make(program, spec, async () => {
      for await (const { key, value } of changes) {
        if (value === undefined) mirror.delete(key);
        else mirror.set(key, value);
        const told = this.#entryOf(key, value);
        const all = this.#view.changes;
        places = places
          .filter((at) => `${all[at]?.key}=${all[at]?.value}` === told)
          .map((at) => at + 1);
        const isInOrder = places.length > 0 || truth.isCompacted;
        judge.expect("map.changes: each change in order", isInOrder, program, () => told);
        if (places.length === 0) judge.situations.add("a map reports only the difference");
        if (program.dice.chance(3)) return;
      }
    });
    end();
    this.followers--;
  }

  async #lookAtEachChange(): Promise<void> {
    for await (const _change of this.#map.changes()) this.look();
  }

  /** The states since `revision` that have this content. */
  #statesOf(map: ReadonlyMap<string, string>, revision: number): readonly KeyState[] {
    const entries = [...map].map(([key, value]) => this.#entryOf(key, value));
    return this.#view.since(revision).filter(({ items }) => {
      return (
        items.length === map.size &&
        items.every(({ key, value }) => entries.includes(`${key}=${value}`))
      );
    });
  }

  /** As the view has it. */
  #entryOf(key: string, value: string | undefined): string {
    return `${cut(`${this.#name}/${key}`).slice(this.#name.length + 1)}=${JSON.stringify(value)}`;
  }

  #text(): string {
    return `${this.#name} ${contentOf(this.#map)}`;
  }
}

function contentOf(map: ReadonlyMap<string, string>): string {
  return `{${[...map].map(([key, value]) => `${cut(key)}=${value}`).sort()}}`;
}
