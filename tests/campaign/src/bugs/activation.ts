/** Planted bugs in the manual activation of versions, for the recipe `activation`. */

import type { PlantedBug } from "./bug.ts";

const RELEASES = "member/application/releases.js";
const MACHINE = "library/machine/application-machine.js";
const UNASKED = "activation: no switch without a call";
const STOPS = "library: unexpected error";

function bug(
  [name, title]: readonly [string, string],
  [file, find, put]: readonly [string, string, string],
  ...expect: string[]
): PlantedBug {
  const hunt = { engine: "deployments-engine.js", recipe: "activation", seedsMax: 200 };
  return {
    name,
    title,
    cites: ["application-21"],
    changes: [{ file, find, put }],
    expect,
    ...hunt,
  };
}

export const ACTIVATION_BUGS: readonly PlantedBug[] = [
  bug(
    ["automatic-member-switches", "A member without the option ignores that another one has it"],
    [RELEASES, "[release, ...heard.values()].some(", "[release].some("],
    UNASKED,
  ),
  bug(
    ["absent-member-activated", "An activation trusts what an absent member has said before"],
    [RELEASES, "replica.reaches(id) ? one : undefined", "one"],
    UNASKED,
  ),
  bug(
    ["old-member-activated", "An activation doesn't wait for a member with the old code"],
    ["member/application/activation.js", "lacking.length > 0", "false"],
    UNASKED,
    STOPS,
  ),
  bug(
    ["activation-not-written", "An activation resolves without its entry"],
    [RELEASES, "version === application.running", "version >= application.running"],
    "activation: the active version runs",
  ),
  bug(
    ["skipped-version-not-converted", "An activation of two versions runs only the last upgrade"],
    ["library/machine/upgrade.js", "target.for(version.number + 1)", "target"],
    "activation: the data is whole",
  ),
  bug(
    ["switch-not-logged", "A member doesn't log the switch to the next version"],
    [MACHINE, "running <= before", "running <= before + 1"],
    "activation: the switch is logged",
  ),
  bug(
    ["waiting-version-hidden", "The status has the running version in place of a member's"],
    [RELEASES, "= one.version;", "= running;"],
    "activation: the status shows what waits",
  ),
  bug(
    ["snapshot-names-no-remedy", "Old code that finds a newer snapshot gives only general advice"],
    ["member/state/application-part.js", "application.remedyFor(version)", "undefined"],
    "activation: a late rollback names the remedy",
  ),
];
