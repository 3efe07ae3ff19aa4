/** Shared maps: their copies, writes and changes, compared with the history of the store. */

import type { SharedMap } from "@holdfast/cluster";
import type { KeyState, KeyView } from "../checks/key-view.ts";
import { cut } from "../checks/truth.ts";
import type { Scene } from "../scene.ts";
import type { Program } from "../world/program.ts";
import { checkDeleted, valueFor, WRITE_FAILS, writeValue } from "./key-calls.ts";

export class MapCalls {
  readonly #scene: Scene;
  readonly #copies = new Map<SharedMap<string>, Copy>();
  /** The order of the keys in each content that was seen. */
  readonly #orders = new Map<string, string>();

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  /** The number of maps that a process has open. */
  countOf(program: Program): number {
    return [...this.#copies.values()].filter((copy) => copy.program === program).length;
  }

  async call(program: Program): Promise<void> {
    const scene = this.#scene;
    const name = scene.nameFor("maps", program);
    const spec = { text: `map ${name}`, fails: ["not-done"] as const };
    const opened = await scene.calls.make(program, spec, () => program.cluster.map<string>(name));
    if (opened.kind !== "ok") return;
    const map = opened.value;
    const copy = this.#copies.get(map) ?? new Copy(scene, program, name, map, this.#orders);
    this.#copies.set(map, copy);
    copy.look();
    const key = program.dice.pick(["1", "2", "3", "1/2"]);
    await program.dice.weighted([
      [6, () => copy.set(key)],
      [2, () => copy.delete(key)],
      [copy.followers < 2 ? 1 : 0, () => copy.follow()],
    ])();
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
    this.#view = scene.viewOf({ prefix: `${name}/` });
    scene.demand(program, ({ revision }) => {
      const isFresh = this.#statesOf(this.#map, revision).length > 0;
      scene.judge.expect("map.get: is milliseconds old", isFresh, program, () => this.#text());
    });
    if (scene.world.has("large")) scene.judge.spawn(this.#lookAtEachChange());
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

  async set(key: string): Promise<void> {
    const scene = this.#scene;
    const id = scene.nextId();
    const what = { id, text: `map.set ${this.#name} ${key}` };
    const ending = await writeValue(scene, this.program, what, () => this.#map.set(key, `v${id}`));
    if (ending.kind !== "ok" || this.program.isClosing) return;
    const put = this.#view.changes.find(({ value }) => value === valueFor(id));
    const isShown = put !== undefined && this.#statesOf(this.#map, put.revision).length > 0;
    scene.judge.expect(
      "map.get: has its own writes",
      isShown,
      this.program,
      () => `${this.#text()} lacks v${id}`,
    );
  }

  async delete(key: string): Promise<void> {
    const scene = this.#scene;
    const { program } = this;
    const before = scene.truth.revision;
    const spec = { text: `map.delete ${this.#name} ${key}`, fails: WRITE_FAILS };
    const ending = await scene.calls.settle(program, spec, () => this.#map.delete(key));
    if (ending.kind !== "ok" || program.isClosing) return;
    const whole = `${this.#name}/${key}`;
    checkDeleted(scene, program, whole, before, Number(ending.value));
    const isOld = ({ key: other, revision }: KeyState["items"][number]): boolean =>
      other === whole && revision <= before;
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
        const told = `${cut(`${this.#name}/${key}`)}=${JSON.stringify(value)}`;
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
    const entries = [...map].map(([key, value]) => `${cut(`${this.#name}/${key}`)}="${value}"`);
    return this.#view.since(revision).filter(({ items }) => {
      return (
        items.length === map.size &&
        items.every(({ key, value }) => entries.includes(`${key}=${value}`))
      );
    });
  }

  #text(): string {
    return `${this.#name} ${contentOf(this.#map)}`;
  }
}

function contentOf(map: ReadonlyMap<string, string>): string {
  return `{${[...map].map(([key, value]) => `${cut(key)}=${value}`).sort()}}`;
}
