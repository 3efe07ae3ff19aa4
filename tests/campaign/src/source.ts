/** Where a run comes from on the command line, and the command that replays it. */

import { readFile } from "node:fs/promises";
import type { Plan, Profile } from "@holdfast/sim";
import type { Engine } from "./engine.ts";

/** A seed, or a file with a plan. */
export type Source =
  | { readonly kind: "seed"; readonly seed: number }
  | { readonly kind: "file"; readonly path: string };

/** Rejects if the file can't be read or the engine refuses the plan. */
export async function planOf(engine: Engine, source: Source, profile: Profile): Promise<Plan> {
  if (source.kind === "seed") return engine.plan(source.seed, profile);
  return engine.fromJson(await readFile(source.path, "utf8"));
}

/** Returns the command that replays a run, such as `npm run sim -- --seed 42 --nodes 5`. */
export function replayCommand(command: string, source: Source, profile: Profile): string {
  if (source.kind === "file") return `${command} --plan ${source.path}`;
  const { nodes, safetyMs, faults, recipe } = profile;
  const flags = [
    ["nodes", nodes],
    ["seconds", safetyMs === undefined ? undefined : safetyMs / 1000],
    ["faults", faults],
    ["recipe", recipe],
  ].flatMap(([name, value]) => (value === undefined ? [] : [` --${name} ${value}`]));
  return `${command} --seed ${source.seed}${flags.join("")}${profile.isPlain ? " --plain" : ""}`;
}
