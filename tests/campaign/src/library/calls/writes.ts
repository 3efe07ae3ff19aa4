/** What the writes of `kv` and of maps have in common: they count once, and may expire. */

import type { NotDone } from "@holdfast/library";
import type { CallSpec, Ending } from "../checks/calls.ts";
import type { KeyView } from "../checks/key-view.ts";
import { hasExpired } from "../checks/lease-times.ts";
import type { Scene } from "../scene.ts";
import type { Program } from "../world/program.ts";

export const WRITE_FAILS: CallSpec["fails"] = ["not-done", "unknown"];

/** A call that puts `json`, which no other call does. */
export async function writeValue<T>(
  { truth, judge, calls, world, finally: atEnd }: Scene,
  program: Program,
  { json, ...spec }: Omit<CallSpec, "fails"> & Partial<CallSpec> & { readonly json: string },
  call: () => Promise<T>,
): Promise<Ending<T>> {
  const text = `${spec.text} ${json}`;
  // Only these calls may be refused by the quota: reads, deletes and locks must go on.
  const isExcused = (error: Error): boolean =>
    world.plan.quotaBytes !== undefined && (error as NotDone).reason === "no-space";
  const ending = await calls.settle(
    program,
    { fails: WRITE_FAILS, ...spec, text, isExcused },
    call,
  );
  if (ending.kind !== "ok" && isExcused(ending.error)) {
    judge.situations.add("a write is refused for lack of space");
  }
  atEnd.push(() => {
    const puts = truth.changes.filter(({ value }) => value?.endsWith(json));
    const times = new Set(puts.map(({ revision }) => revision)).size;
    const detail = (): string => `${json} was put ${times} times, and its call was ${ending.kind}`;
    if (ending.kind === "not-done" || ending.kind === "refused") {
      judge.expect("kv.write: NotDone and Refused change nothing", times === 0, program, detail);
    } else judge.expect("kv.write: takes effect once", times <= 1, program, detail);
  });
  return ending;
}

/** At some moment since the revision `before`, the keys went from `count` to none. */
export function checkDeleted(
  { judge }: Scene,
  program: Program,
  { view, key }: { readonly view: KeyView; readonly key?: string },
  before: number,
  count: number,
): void {
  const sizes = view
    .since(before)
    .map(({ items }) => items.filter((one) => (key ?? one.key) === one.key).length);
  const isRight = sizes.some((size, at) => size === 0 && (count === 0 || sizes[at - 1] === count));
  const detail = (): string => `deletes ${count} keys, but there were ${sizes}`;
  judge.expect("kv.write: sees the newest state", isRight, program, detail);
}

/** Call it before the write of a key that nothing else changes. Its writer may die. */
export function followTtl(scene: Scene, key: string, ttlMs: number): void {
  const { truth, judge, calm, ticks } = scene;
  const view = scene.viewOf(key);
  const calledMs = truth.timeMs;
  let written = calm.moment;
  const look = (): void => {
    const [put, end] = view.changes;
    if (put === undefined) written = calm.moment;
    else if (end === undefined) {
      judge.expect(
        "ttlMs: then it is deleted",
        !hasExpired(calm, written, ttlMs),
        undefined,
        () => key,
      );
    } else {
      ticks.delete(look);
      const detail = (): string => `${key} is gone after ${end.timeMs - calledMs} of ${ttlMs} ms`;
      judge.expect(
        "ttlMs: the key stays that long",
        end.timeMs - calledMs >= ttlMs,
        undefined,
        detail,
      );
    }
  };
  ticks.add(look);
}
