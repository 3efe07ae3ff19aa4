/** Calls that show what a new cluster has kept, and which numbers it gives out. */

import type { Scene } from "../scene.ts";
import type { Program } from "../world/program.ts";
import { list, put, watch } from "./key-calls.ts";
import { tryLock } from "./lease-calls.ts";
import { ask } from "./machine-calls.ts";
import { WRITE_FAILS } from "./writes.ts";

/** For each process that opens in a run with disasters. */
export async function eraCalls(scene: Scene, program: Program): Promise<void> {
  const name = scene.nameFor("keys", program);
  // A put would notice wrong revisions before any token shows them.
  const hasKeys = scene.world.plan.families.some((family) => family !== "locks");
  await Promise.all([
    ask(scene, program),
    ...(hasKeys ? [list, watch, put] : []).map((call) => call(scene, program, name)),
    tryLock(scene, program, scene.nameFor("locks", program)),
    stamp(scene, program),
  ]);
}

async function stamp({ calls, heritage }: Scene, program: Program): Promise<void> {
  const spec = { text: "do.stamp", fails: WRITE_FAILS };
  const ending = await calls.make(program, spec, () => program.cluster.do.stamp(null));
  if (ending.kind === "ok") heritage.stamped(program, ending.value);
}
