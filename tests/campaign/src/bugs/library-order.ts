/** Planted bugs in the order of calls that a program doesn't await. */

import type { Change, PlantedBug } from "./bug.ts";
import { inLibrary } from "./checks.ts";

function bug(name: string, title: string, check: string, ...changes: Change[]): PlantedBug {
  const cites = ["docs/reference/guarantees.md"];
  return { name, title, cites, changes, ...inLibrary("careless", [check]) };
}

const WRITE_ORDER = "cluster/keyspace/write-order.js";
const STARTS = "cluster/client/watch-starts.js";
const WRITES = "kv.write: overlapping keys";

export const LIBRARY_ORDER_BUGS: readonly PlantedBug[] = [
  bug(
    "second-try-overtaken",
    "Later writes of a key don't wait for a put that needs a second try",
    WRITES,
    { file: WRITE_ORDER, find: 'if (write.state === "failed")', put: "if (true)" },
    { file: WRITE_ORDER, find: "this.#suspects.size > 0 &&", put: "false &&" },
  ),
  bug("write-passes-waiting-write", "A write overtakes one that has waited for a watch", WRITES, {
    file: STARTS,
    find: "resolve(sendNow())",
    put: "resolve(firesWithin(this.#clock, start.known, limits).then(sendNow))",
  }),
  bug(
    "restarted-command-goes-last",
    "A command whose session has ended is sent again after newer ones",
    "do: unawaited commands",
    {
      file: "cluster/client/calls.js",
      find: "waiting.onRestart?.();",
      put: "this.#waiting.set(id, this.#waiting.take(id)); waiting.onRestart?.();",
    },
  ),
  bug(
    "read-ignores-watch",
    "A read may be older than the start of a watch that was called before it",
    "kv.watch: no change falls",
    { file: STARTS, find: "!showsCurrentValues(request)", put: "true" },
  ),
];
