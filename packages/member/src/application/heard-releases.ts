/** Questions about the releases that the other members have announced. */

import type { Releases as Heard, Release } from "@holdfast/library";
import { commandsAt } from "../basics/version-chain.ts";

/** The releases with only the commands that they have while the cluster runs this version. */
export function atVersion(heard: Heard, version: number): Heard {
  const narrowed = (one: Release): Release => ({
    version: one.version,
    commands: commandsAt(one, version),
  });
  return new Map(Array.from(heard, ([id, one]) => [id, one && narrowed(one)]));
}

/** The members that haven't said yet which release they run. */
export function unheardIn(heard: Heard): number[] {
  return [...heard].filter(([, release]) => release === undefined).map(([id]) => id);
}
