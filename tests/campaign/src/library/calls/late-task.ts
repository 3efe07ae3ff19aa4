/** A task that ignores its signal, and is still working when `close` of its client resolves. */

import { LAG_MS, TICK_MS } from "../checks/calm.ts";
import type { Holder } from "../checks/holders.ts";
import type { Scene } from "../scene.ts";

/** For the last writes of the task, if the cluster can be reached. */
const END_MS = 10_000;

/** Sometimes goes on working, if the process has just begun to close without a `graceMs`. */
export async function mayOutlastClose(scene: Scene, holder: Holder): Promise<void> {
  const { calm, holders, judge, lateTasks, world } = scene;
  const { program, name, key } = holder;
  const { closingAt, graceMs, node, dice } = program;
  const isClosing = closingAt <= scene.now && node === 0 && graceMs === undefined;
  const isCalm = isClosing && calm.isSince(program, holder.grantedAt - LAG_MS);
  const isHolding = key !== undefined && holders.hasKey(holder);
  if (!isCalm || !isHolding || lateTasks.has(program) || dice.chance(25)) return;
  const countFaults = (): number => [...scene.faults.values()].reduce((sum, one) => sum + one, 0);
  const faults = countFaults();
  const worked = program.sleep(dice.between(6000, 13_000));
  const end = async (): Promise<boolean> => {
    await worked;
    for (let ms = 0; ms < END_MS && program.hasStandIn; ms += TICK_MS) await program.sleep(TICK_MS);
    return !program.hasStandIn;
  };
  lateTasks.set(program, { key: key.key, ended: end() });
  await worked;
  const isWell = world.programs.some((one) => one.node > 0 && calm.isSince(one, closingAt));
  if (!isWell || countFaults() > faults) return;
  const isLogged = program.warnings.some(
    (text) => text.includes(`"${name}"`) && text.includes("still works"),
  );
  judge.expect("close: logs a task that outlasts it", isLogged, program, () => `${name}`);
  const check = "close: a task that outlasts it keeps its name";
  judge.expect(check, holders.hasKey(holder), program, () => `${name} is free`);
}
