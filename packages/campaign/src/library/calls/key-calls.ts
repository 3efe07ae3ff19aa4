/** Reads, writes and watches of the store. */

import type { KvItem, KvOutcome } from "@holdfast/cluster";
import type { CallSpec, Ending } from "../checks/calls.ts";
import { isOwnValue, type Selection } from "../checks/key-view.ts";
import { type Change, cut } from "../checks/truth.ts";
import type { Scene } from "../scene.ts";
import type { Program } from "../world/program.ts";
import { watchKeys } from "./key-watch.ts";

export const WRITE_FAILS: CallSpec["fails"] = ["not-done", "unknown"];
/** Five such keys are more than a batch of a watch, also when they are deleted. */
const LONG = "x".repeat(17_000);

export async function keyCall(scene: Scene, program: Program): Promise<void> {
  const call = program.dice.weighted<(...of: [Scene, Program, string]) => Promise<unknown>>([
    [6, put],
    [4, list],
    [2, remove],
    [3, swap],
    [2, watch],
  ]);
  await call(scene, program, scene.nameFor("keys", program));
}

/** Valid JSON, so that maps can read it too. */
export function valueFor(id: number): string {
  return `"v${id}"`;
}

/** A call that puts the value of `id`, which no other call does. */
export async function writeValue<T>(
  { truth, judge, calls, finally: atEnd }: Scene,
  program: Program,
  { id, text }: { readonly id: number; readonly text: string },
  call: () => Promise<T>,
): Promise<Ending<T>> {
  const ending = await calls.settle(program, { text: `${text} v${id}`, fails: WRITE_FAILS }, call);
  atEnd.push(() => {
    const puts = truth.changes.filter(({ value }) => value === valueFor(id));
    const times = new Set(puts.map(({ revision }) => revision)).size;
    const detail = (): string => `v${id} was put ${times} times, and its call was ${ending.kind}`;
    if (ending.kind !== "not-done")
      judge.expect("kv.write: takes effect once", times <= 1, program, detail);
    else judge.expect("kv.write: NotDone and Refused change nothing", times === 0, program, detail);
  });
  return ending;
}

/** Puts keys below `name` in one large revision, and deletes them in another. */
export async function largeRevisions(scene: Scene, program: Program, name: string): Promise<void> {
  const id = scene.nextId();
  const prefix = `${name}/large`;
  const puts = [1, 2, 3, 4, 5].map((nth) => ({
    put: `${prefix}${nth}${LONG}`,
    value: valueFor(id),
  }));
  const call = (): Promise<KvOutcome> => program.cluster.kv.txn({ do: puts });
  await writeValue(scene, program, { id, text: `kv.txn ${prefix}` }, call);
  await program.sleep(program.dice.spread(1, 1000));
  await removeKeys(scene, program, { prefix });
}

/** Resolves with the revision; 0 if the call has failed. */
async function put(scene: Scene, program: Program, name: string): Promise<number> {
  const { truth, judge } = scene;
  const key = keyOf(program, name);
  const id = scene.nextId();
  const before = truth.revision;
  const call = (): Promise<number> => program.cluster.kv.put(key, valueFor(id));
  const ending = await writeValue(scene, program, { id, text: `kv.put ${key}` }, call);
  if (ending.kind !== "ok") return 0;
  const revision = ending.value;
  const isThere = truth
    .changesAt(revision)
    .some((one) => one.key === key && one.value === valueFor(id));
  const detail = (): string => `v${id} isn't in revision ${revision}, after ${before}`;
  judge.expect("kv.write: sees the newest state", isThere && revision > before, program, detail);
  return revision;
}

async function list(scene: Scene, program: Program, name: string): Promise<void> {
  const { kv } = program.cluster;
  const keys = selectionOf(program, name);
  const before = scene.truth.revision;
  const spec = { text: `kv.list ${JSON.stringify(keys)}`, fails: ["not-done"] as const };
  const ending = await scene.calls.make(program, spec, async () =>
    typeof keys === "string" ? [(await kv.get(keys)) ?? []].flat() : kv.list(keys),
  );
  if (ending.kind !== "ok") return;
  const got = itemsText(ending.value);
  const isRight = scene
    .viewOf(keys)
    .since(before)
    .some(({ items }) => changesText(items) === got);
  scene.judge.expect(
    "kv.list: sees the newest state",
    isRight,
    program,
    () => `${got} after ${before}`,
  );
}

function remove(scene: Scene, program: Program, name: string): Promise<void> {
  return removeKeys(scene, program, selectionOf(program, name));
}

async function removeKeys(scene: Scene, program: Program, keys: Selection): Promise<void> {
  const before = scene.truth.revision;
  const spec = { text: `kv.delete ${JSON.stringify(keys)}`, fails: WRITE_FAILS };
  const ending = await scene.calls.settle(program, spec, () => program.cluster.kv.delete(keys));
  if (ending.kind === "ok") checkDeleted(scene, program, keys, before, ending.value);
}

/** At some moment since `before` the keys went from `count` to none. */
export function checkDeleted(
  scene: Scene,
  program: Program,
  keys: Selection,
  before: number,
  count: number,
): void {
  const sizes = scene
    .viewOf(keys)
    .since(before)
    .map(({ items }) => items.length);
  const isRight = sizes.some((size, at) => size === 0 && (count === 0 || sizes[at - 1] === count));
  const detail = (): string => `deletes ${count} of ${JSON.stringify(keys)}, which had ${sizes}`;
  scene.judge.expect("kv.write: sees the newest state", isRight, program, detail);
}

/** Replaces a value if it is still the one that was there a moment ago. */
async function swap(scene: Scene, program: Program, name: string): Promise<void> {
  const { truth, judge } = scene;
  const key = keyOf(program, name);
  const view = scene.viewOf(key);
  const id = scene.nextId();
  const before = truth.revision;
  const seen = view.at(before - program.dice.between(0, 1))[0]?.revision ?? 0;
  const ending = await writeValue(scene, program, { id, text: `kv.txn ${key} ${seen}` }, () =>
    program.cluster.kv.txn({
      if: [{ key, revision: seen }],
      do: [{ put: key, value: valueFor(id) }, { list: key }],
      else: [{ list: key }],
    }),
  );
  if (ending.kind !== "ok") return;
  const { succeeded, revision, items } = ending.value;
  const compared = succeeded ? revision - 1 : revision;
  const isRight =
    compared >= before &&
    succeeded === ((view.at(compared)[0]?.revision ?? 0) === seen) &&
    succeeded === (view.at(revision)[0]?.value === valueFor(id)) &&
    itemsText(items.at(-1) ?? []) === changesText(view.at(revision));
  const detail = (): string => `v${id}: succeeded is ${succeeded} at ${revision}, after ${before}`;
  judge.expect("kv.write: sees the newest state", isRight, program, detail);
}

function watch(scene: Scene, program: Program, name: string): Promise<void> {
  return watchKeys(scene, program, selectionOf(program, name), () => put(scene, program, name));
}

function keyOf({ dice }: Program, name: string): string {
  return dice.chance(15) ? name : `${name}/${dice.between(1, 3)}`;
}

function selectionOf(program: Program, name: string): Selection {
  const { dice } = program;
  return dice.chance(50) ? keyOf(program, name) : { prefix: dice.pick([name, `${name}/`]) };
}

function itemsText(items: readonly KvItem[]): string {
  const own = items.filter(({ value }) => isOwnValue(value));
  return own.map(({ key, value, revision }) => `${cut(key)}=${value}@${revision}`).join();
}

function changesText(items: readonly Change[]): string {
  return items.map(({ key, value, revision }) => `${key}=${value}@${revision}`).join();
}
