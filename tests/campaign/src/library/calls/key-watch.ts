/** A loop over `kv.watch`, compared change by change with the history of the store. */

import type { KvChange, NotDone } from "@holdfast/library";
import type { Selection } from "../checks/key-view.ts";
import { type Change, textOf } from "../checks/truth.ts";
import type { Scene } from "../scene.ts";
import type { Program } from "../world/program.ts";

/** `put` writes a key that may be among the watched ones, and resolves with its revision or 0. */
export async function watchKeys(
  scene: Scene,
  program: Program,
  keys: Selection,
  put: () => Promise<number>,
): Promise<void> {
  const { truth, judge, calls } = scene;
  const view = scene.viewOf(keys);
  const signal = scene.loopSignal(program);
  const revision = drawStart(scene, program);
  const expectEnd = (isKept: boolean): void => {
    const check = "kv.watch: a lost revision ends as compacted";
    if (truth.isLost(revision)) judge.expect(check, isKept, program, () => `${revision} goes on`);
  };
  const before = truth.revision;
  const changes = program.cluster.kv.watch(keys, { signal, ...(revision > 0 && { revision }) });
  // Without a revision it starts at its call, so a later put of this process is in it.
  const from = revision > 0 ? revision : (await put()) || Number.POSITIVE_INFINITY;
  let last: Change | undefined;
  const next = (): Change | undefined =>
    last === undefined
      ? view.changes.find((change) => change.revision >= from)
      : view.changes[view.changes.indexOf(last) + 1];
  const onChange = (change: KvChange): void => {
    expectEnd(false);
    const key = textOf(change.keyBytes);
    const known = view.changes.find((one) => one.revision === change.revision && one.key === key);
    const isEarly =
      last === undefined && revision === 0 && change.revision > before && change.revision < from;
    const isNext =
      known !== undefined && (isEarly || known === next()) && known.value === change.item?.value;
    const detail = (): string =>
      `${key}@${change.revision}, not ${next()?.key}@${next()?.revision}`;
    judge.expect("kv.watch: each change in order", isNext, program, detail);
    last = known;
  };
  const end = scene.demand(program, (past) => {
    expectEnd(signal.aborted);
    const missing = next();
    const isWhole = signal.aborted || missing === undefined || missing.revision > past.revision;
    judge.expect(
      "kv.watch: none is left out",
      isWhole,
      program,
      () => `${missing?.key}@${missing?.revision}`,
    );
  });
  const isExcused = (error: Error): boolean => (error as NotDone).reason === "compacted";
  const text = `kv.watch ${JSON.stringify(keys)} ${revision}`;
  const spec = {
    text,
    fails: ["not-done"] as const,
    timeoutMs: Number.POSITIVE_INFINITY,
    signal,
    isExcused,
  };
  const ending = await calls.make(program, spec, async () => {
    for await (const change of changes) onChange(change);
    const isWanted = !signal.aborted && !program.isClosing;
    judge.expect("kv.watch: none is left out", !isWanted, program, () => "the loop ends");
  });
  end();
  if (ending.kind === "ok" || !isExcused(ending.error)) return;
  if (truth.isLost(revision)) return expectEnd(true);
  judge.situations.add("a watch needs compacted history");
  judge.expect(
    "kv.watch: none is left out",
    truth.isCompacted || truth.isNearLost(revision),
    program,
    () => "nothing is compacted",
  );
}

/** A recent revision, one at which a watch of an earlier cluster would resume, or 0 for none. */
function drawStart({ truth, heritage }: Scene, { dice }: Program): number {
  if (heritage.revisions.length > 0 && dice.chance(50)) return dice.pick(heritage.revisions) + 1;
  return dice.chance(50) ? Math.max(1, truth.revision + 1 - dice.between(0, 10)) : 0;
}
