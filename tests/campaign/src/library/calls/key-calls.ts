/** Reads, writes and watches of the store. */

import type { KvItem, KvOutcome, Lease } from "@holdfast/library";
import { type Selection, valueFor } from "../checks/key-view.ts";
import { type Change, textOf } from "../checks/truth.ts";
import type { Scene } from "../scene.ts";
import type { Program } from "../world/program.ts";
import { watchKeys } from "./key-watch.ts";
import { checkDeleted, followTtl, WRITE_FAILS, writeValue } from "./writes.ts";

/** Five such keys are more than a batch of a watch, also when they are deleted. */
const LONG = "x".repeat(17_000);

export async function keyCall(scene: Scene, program: Program): Promise<void> {
  const call = program.dice.weighted<(...of: [Scene, Program, string]) => Promise<unknown>>([
    [6, put],
    [1, putTimed],
    [4, list],
    [2, remove],
    [3, swap],
    [2, watch],
  ]);
  await call(scene, program, scene.nameFor("keys", program));
}

/** Puts keys below `name` in one large revision, and deletes them in another. */
export async function largeRevisions(scene: Scene, program: Program, name: string): Promise<void> {
  const { json } = valueFor(scene.nextId());
  const prefix = `${name}/large`;
  const puts = [1, 2, 3, 4, 5].map((nth) => ({ put: `${prefix}${nth}${LONG}`, value: json }));
  const call = (): Promise<KvOutcome> => program.cluster.kv.txn({ do: puts });
  await writeValue(scene, program, { json, text: `kv.txn ${prefix}` }, call);
  await program.sleep(program.dice.spread(1, 1000));
  await removeKeys(scene, program, { prefix });
}

/** Resolves with the revision; 0 if the call has failed. */
export async function put(
  scene: Scene,
  program: Program,
  name: string,
  lease?: Lease,
): Promise<number> {
  const { truth, judge } = scene;
  const { dice } = program;
  const key = keyOf(program, name);
  const { json } = valueFor(scene.nextId());
  const before = truth.revision;
  const limits = scene.limitsFor(program);
  const ending = lease ? { lease } : dice.chance(10) && { ttlMs: dice.between(1, 3000) };
  const fails = lease ? ([...WRITE_FAILS, "refused"] as const) : WRITE_FAILS;
  const spec = { ...limits, json, fails, text: `kv.put ${key}` };
  const call = (): Promise<number> => program.cluster.kv.put(key, json, { ...limits, ...ending });
  const written = await writeValue(scene, program, spec, call);
  if (written.kind !== "ok") return 0;
  const revision = written.value;
  scene.heritage.given(program, "revisions", revision);
  const isThere = truth.changesAt(revision).some((one) => one.key === key && one.value === json);
  const detail = (): string => `${json} isn't in revision ${revision}, after ${before}`;
  judge.expect("kv.write: sees the newest state", isThere && revision > before, program, detail);
  return revision;
}

async function putTimed(scene: Scene, program: Program): Promise<void> {
  const id = scene.nextId();
  const { json } = valueFor(id);
  const key = `timed/${id}`;
  const ttlMs = program.dice.pick([1, 1000, 1499, 2000, 3500]);
  followTtl(scene, key, ttlMs);
  const call = (): Promise<number> => program.cluster.kv.put(key, json, { ttlMs });
  await writeValue(scene, program, { json, text: `kv.put ${key} for ${ttlMs} ms` }, call);
}

export async function list(scene: Scene, program: Program, name: string): Promise<void> {
  const { kv } = program.cluster;
  const keys = selectionOf(program, name);
  const limits = scene.limitsFor(program);
  const limit = program.dice.chance(20) ? 2 : Number.POSITIVE_INFINITY;
  // The revision decides, because another draw would change the calls of all recorded seeds.
  const before = scene.truth.revision;
  const present = typeof keys === "string" ? [] : scene.viewOf(keys).since(before)[0]?.items;
  const after = before % 3 === 0 ? present?.[before % present.length]?.keyBytes : undefined;
  const spec = { ...limits, text: `kv.list ${JSON.stringify(keys)}`, fails: ["not-done"] as const };
  const ending = await scene.calls.make(program, spec, async () =>
    typeof keys === "string"
      ? [(await kv.get(keys, limits)) ?? []].flat()
      : kv.list(keys, { ...limits, limit, after }),
  );
  if (ending.kind !== "ok") return;
  const got = itemsText(ending.value);
  const states = scene.viewOf(keys).since(before);
  const isAfter = ({ keyBytes }: Change): boolean =>
    after === undefined || Buffer.compare(keyBytes, after) > 0;
  const isRight = states.some(
    ({ items }) => itemsText(items.filter(isAfter).slice(0, limit)) === got,
  );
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
  const limits = scene.limitsFor(program);
  const spec = { ...limits, text: `kv.delete ${JSON.stringify(keys)}`, fails: WRITE_FAILS };
  const call = (): Promise<number> => program.cluster.kv.delete(keys, limits);
  const ending = await scene.calls.settle(program, spec, call);
  if (ending.kind !== "ok") return;
  checkDeleted(scene, program, { view: scene.viewOf(keys) }, before, ending.value);
}

/** Replaces a value if it is still the one that was there a moment ago. */
async function swap(scene: Scene, program: Program, name: string): Promise<void> {
  const { truth, judge } = scene;
  const key = keyOf(program, name);
  const view = scene.viewOf(key);
  const { json } = valueFor(scene.nextId());
  const before = truth.revision;
  const seen = view.at(before - program.dice.between(0, 1))[0]?.revision ?? 0;
  const ending = await writeValue(scene, program, { json, text: `kv.txn ${key} ${seen}` }, () =>
    program.cluster.kv.txn({
      if: [{ key, revision: seen }],
      do: [{ put: key, value: json }, { list: key }],
      else: [{ list: key }],
    }),
  );
  if (ending.kind !== "ok") return;
  const { succeeded, revision, items } = ending.value;
  const compared = succeeded ? revision - 1 : revision;
  const isRight =
    compared >= before &&
    succeeded === ((view.at(compared)[0]?.revision ?? 0) === seen) &&
    succeeded === (view.at(revision)[0]?.value === json) &&
    itemsText(items.at(-1) ?? []) === itemsText(view.at(revision));
  const detail = (): string => `${json}: succeeded is ${succeeded} at ${revision}, after ${before}`;
  judge.expect("kv.write: sees the newest state", isRight, program, detail);
}

export function watch(scene: Scene, program: Program, name: string): Promise<void> {
  return watchKeys(scene, program, selectionOf(program, name), () => put(scene, program, name));
}

function keyOf({ dice }: Program, name: string): string {
  return dice.chance(15) ? name : `${name}/${dice.between(1, 3)}`;
}

function selectionOf(program: Program, name: string): Selection {
  const { dice } = program;
  return dice.chance(50) ? keyOf(program, name) : { prefix: dice.pick([name, `${name}/`]) };
}

function itemsText(items: readonly (KvItem | Change)[]): string {
  // The text of a key that isn't UTF-8 has lost bytes.
  return items.map((item) => `${textOf(item.keyBytes)}=${item.value}@${item.revision}`).join();
}
