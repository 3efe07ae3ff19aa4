/** Planted bugs in rollouts that don't go as planned, for the recipe `rollouts`. */

import type { PlantedBug } from "./bug.ts";
import { inLibrary } from "./checks.ts";

function bug(
  [name, rule, title]: readonly [name: string, rule: string, title: string],
  [file, find, put]: readonly [file: string, find: string, put: string],
  ...checks: string[]
): PlantedBug {
  const changes = [{ file: `${file}.js`, find, put }];
  return { name, title, cites: [rule], changes, ...inLibrary("rollouts", checks) };
}

const CHAIN = "member/basics/version-chain";

export const LIBRARY_ROLLOUT_BUGS: readonly PlantedBug[] = [
  bug(
    ["abandoned-version-runs", "application-2", "The cluster takes a version that a member skips"],
    [CHAIN, "isSkipped ? Math.min(lowest, running) : lowest", "lowest"],
    "rollout: only a version that all members have runs",
    "members: none stops",
  ),
  bug(
    ["removed-command-counts", "application-3", "A member seems to have a command that it removed"],
    [CHAIN, "const { chain, commands } = release;", "const { commands } = release, chain = [];"],
    "rollout: a command runs once all members have it",
    "members: none stops",
  ),
  bug(
    ["validator-in-late-replay", "application-23", "No snapshot follows an overtaken call"],
    ["member/state/member-machine", "void this.#pinValidations()", "{}"],
    "rollout: each member serves",
  ),
  bug(
    [
      "forwarded-twice-unsettled",
      "sessions-12",
      "A follower passes on the refusal of a second copy",
    ],
    ["replica/requests/client-commands", "tries <= 1", "true"],
    "limits: a write is stored unless it is refused",
  ),
];
