/** Planted bugs in the choice of a preferred leader. */

import type { Change, PlantedBug } from "./bug.ts";
import { inLibrary } from "./checks.ts";

const FLAPS = ["priority: leadership doesn't flap", "priority: costs no availability"];

export const LIBRARY_PRIORITY_BUGS: readonly PlantedBug[] = [
  bug("priority-without-wait", "A member takes over as soon as it has caught up", {
    change: ["preferred-leader", "const STABLE_TIMEOUTS = 10;", "const STABLE_TIMEOUTS = 0;"],
    expect: ["priority: only to a better, stable member", ...FLAPS],
  }),
  bug("priority-0-waits", "A leader with priority 0 waits like any other", {
    change: ["preferred-leader", "this.#ownPriority <= 0)", "this.#ownPriority < 0)"],
    expect: ["priority: 0 hands over at once"],
  }),
  bug("equal-priority-takes-over", "A leader hands over to a member of its own priority", {
    change: ["preferred-leader", "(one) > own)", "(one) >= own)"],
    expect: ["priority: only to a better, stable member", "priority: the best member stays"],
  }),
  bug("failed-transfer-forgotten", "A transfer that fails is repeated without a longer wait", {
    change: ["setbacks", 'this.#add(id, "transfer", now);', ""],
    expect: FLAPS,
  }),
  bug("crashing-leader-forgotten", "A member that crashes when it leads always takes over again", {
    change: ["setbacks", 'this.#add(last.id, "term", now);', ";"],
    expect: FLAPS,
  }),
  bug(
    "preferred-misses-member",
    "A member takes over that doesn't reach all that the leader does",
    {
      change: ["peers/peer", "other.id !== peer.id &&", "false &&"],
      expect: FLAPS,
    },
  ),
  bug("priority-change-untold", "Only the member itself knows that its priority has changed", {
    change: ["peers/reports", " + this.#parts.priorities.own.changes", ""],
    expect: ["priority: all learn a change", "priority: the best member leads"],
  }),
  bug("priority-outlives-restart", "The others keep a changed priority after its member restarts", {
    change: ["peers/priorities", "one.start === other.start ?", "true ?"],
    expect: ["priority:"],
  }),
];

interface Mistake {
  /** The file, by default in the folder `leadership`, the text to find, and what to put there. */
  readonly change: readonly [string, string, string];
  readonly expect: readonly string[];
}

function bug(name: string, title: string, { change, expect }: Mistake): PlantedBug {
  const [file, find, put] = change;
  const path = file.includes("/") ? file : `leadership/${file}`;
  const changes: Change[] = [{ file: `member/${path}.js`, find, put }];
  const cites = ["docs/guide/members.md"];
  return { name, title, cites, changes, ...inLibrary("priorities", expect) };
}
