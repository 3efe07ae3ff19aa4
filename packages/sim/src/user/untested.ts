/** Names the commands that a simulation hasn't tested, because they never succeeded in it. */

import { warn } from "../test-cluster/host-controller.ts";
import type { Successes } from "./calls.ts";
import type { UpgradeRun } from "./upgrade-run.ts";
import type { UserCode } from "./user-run.ts";

/** For each machine, the lists of names that were printed. A loop over seeds needs only one. */
const WARNED = new WeakMap<object, Set<string>>();

/** Returns their names, and prints a warning with the reasons. */
export function reportUntested(
  { declared, versions }: UserCode,
  successes: Successes,
  old: UpgradeRun["missing"],
): string[] {
  if (declared === undefined) return [];
  const reasons = successes.missingIn(declared);
  for (const { name, version, why } of old) {
    if (!reasons.has(name)) reasons.set(`${name} (version ${version})`, `${why}; see oldWorkloads`);
  }
  if (versions.length === 0 && declared.upgrade !== undefined) {
    reasons.set("upgrade", "runs only if the option machine is the machine itself");
  }
  const names = [...reasons.keys()];
  const warned = WARNED.get(declared) ?? new Set();
  if (names.length === 0 || warned.has(names.join())) return names;
  WARNED.set(declared, warned.add(names.join()));
  const lines = [
    "simulate hasn't tested these commands, because they never succeeded:",
    ...Array.from(reasons, ([name, why]) => `  ${name}: ${why}`),
    "Let the workload call them with inputs that they accept. Its third argument has earlier results",
  ];
  warn(lines.join("\n"));
  return names;
}
