/** Planted bugs in the order of calls that a program doesn't await. */

import type { Change, PlantedBug } from "./bug.ts";
import { inLibrary } from "./checks.ts";

function bug(name: string, title: string, check: string, ...changes: Change[]): PlantedBug {
  const cites = ["docs/reference/guarantees.md"];
  return { name, title, cites, changes, ...inLibrary("careless", [check]) };
}

const STARTS = "library/client/watch-starts.js";
const WRITES = "kv.write: commands, keys and maps";

export const LIBRARY_ORDER_BUGS: readonly PlantedBug[] = [
  bug("early-command-appended", "The leader appends a command whose predecessor is lost", WRITES, {
    file: "replica/requests/peer-requests.js",
    find: "const isDue = after === 0 ||",
    put: "const isDue = true ||",
  }),
  bug("new-leader-passes-session", "A leader appends ahead of its expired session", WRITES, {
    file: "replica/requests/proposer.js",
    find: 'isDirect && inOrder.previous?.value.stage === "forwarded"',
    put: "false",
  }),
  bug("client-commands-unordered", "A member forwards a client's commands in any order", WRITES, {
    file: "replica/requests/client-commands.js",
    find: "inOrder?.previous?.value",
    put: "undefined",
  }),
  bug("keys-have-own-window", "A member's writes of keys don't wait for its commands", WRITES, {
    file: "member/store/member-store.js",
    find: "this.#commands.proposals.propose(",
    put: "this.#proposals.propose(",
  }),
  bug("command-passes-watch-start", "A command overtakes a write that waits for a watch", WRITES, {
    file: "library/client/client-port.js",
    find: "this.#starts.after(options, send)",
    put: "send(options)",
  }),
  {
    ...bug(
      "write-passes-waiting-write",
      "A write overtakes one that has waited for a watch",
      WRITES,
      {
        file: STARTS,
        find: "resolve(sendNow())",
        put: "resolve(firesWithin(this.#clock, start.known, limits).then(sendNow))",
      },
    ),
    seedsMax: 2000,
    coveredBy: {
      file: "packages/member/test/call-order.test.ts",
      name: "a client's calls keep their order if they follow a write that has waited for a watch",
    },
  },
  bug(
    "restarted-command-goes-last",
    "A command whose session has ended is sent again after newer ones",
    WRITES,
    {
      file: "library/client/calls.js",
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
