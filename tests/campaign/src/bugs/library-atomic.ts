/** Planted bugs in the undo journal, and in the clock that a command sees. */

import type { PlantedBug } from "./bug.ts";
import { inLibrary } from "./checks.ts";

const JOURNAL = "library/machine/atomic/undo-journal.js";
const REMAINS = "do: nothing remains";

/** `file` is in the folder of the machine. */
function bug(
  [name, title, rule]: readonly [string, string, string],
  [file, find, put]: readonly [string, string, string],
  ...checks: string[]
): PlantedBug {
  const changes = [{ file: `library/machine/${file}.js`, find, put }];
  return { name, title, cites: [rule], changes, ...inLibrary("halfway", checks) };
}

export const LIBRARY_ATOMIC_BUGS: readonly PlantedBug[] = [
  bug(
    ["refusal-not-undone", "A command that refuses keeps its changes", "application-24"],
    ["run-command", 'end(outcome.kind === "done"', 'end(outcome.kind !== "failed"'],
    "do:",
    "at.schedule:",
  ),
  bug(
    ["key-returns-last", "An undone delete puts its key at the end", "application-24"],
    ["atomic/key-orders", "kind.moveToEnd(container, key);", ";"],
    REMAINS,
  ),
  bug(
    ["bytes-not-undone", "A failed command keeps what it has written to bytes", "application-24"],
    ["atomic/undo-journal", "new Uint8Array(value)", "value"],
    REMAINS,
  ),
  bug(
    ["timers-not-undone", "A failed command sets and cancels timers", "application-24"],
    ["command-context", "!isDone && key !== timerKey", "false"],
    "do:",
    "at.schedule:",
  ),
  bug(
    ["new-cluster-not-atomic", "The first version of a cluster isn't atomic", "application-24"],
    ["ledger", "version > logVersion", "logVersion > 0"],
    "members: no false alarm",
  ),
  bug(
    ["command-reads-own-clock", "`Date.now()` in a command is the member's", "application-25"],
    ["ambient", "HOST.Date = DATE.for(date);", ""],
    "platform:",
    "members:",
  ),
  {
    name: "constant-stays-shared",
    title: "The state keeps a constant that a command has stored",
    cites: ["application-26"],
    changes: [
      { file: JOURNAL, find: "objects, this.#isStrict, this", put: "objects, false, this" },
    ],
    ...inLibrary("api", ["api: the state owns its values"]),
  },
  {
    name: "unstorable-value-stays",
    title: "A command that stores a function succeeds",
    cites: ["application-26"],
    changes: [{ file: JOURNAL, find: "throw flaw;", put: ";" }],
    ...inLibrary("api", ["api: bad input fails its call"]),
  },
];
