/** Planted bugs in the watches of queries, and in the TTLs of keys. */

import type { PlantedBug } from "./bug.ts";
import { inLibrary } from "./checks.ts";

function bug(
  name: string,
  title: string,
  check: string,
  [file, find, put]: readonly [file: string, find: string, put: string],
): PlantedBug {
  const changes = [{ file: `${file}.js`, find, put }];
  const cites = check.startsWith("ttlMs") ? ["log-time-6"] : ["watches-1", "watches-2"];
  return { name, title, cites, changes, ...inLibrary("waits", [check]) };
}

const FEEDS = "member/application/query-feeds";
const WATCHES = "member/application/query-watches";
const TTLS = "kv/store/key-ttls";
const WAKES = "watch: a busy worker wakes";

export const LIBRARY_WAIT_BUGS: readonly PlantedBug[] = [
  bug("busy-reader-untracked", "A watch ignores what happens while its reader is busy", WAKES, [
    FEEDS,
    "this.#tracked.add(feed);",
    "",
  ]),
  bug("unseen-states-ignored", "States that passed unseen count as unchanged", WAKES, [
    WATCHES,
    "feed.gaps !== gaps",
    "false",
  ]),
  bug("next-member-repeats-nothing", "A client drops the equal answer of its next member", WAKES, [
    "library/client/query-watch",
    "!isNew && isBusy && wasResent",
    "false",
  ]),
  bug("any-command-repeats", "Each command of a loop repeats its answer", "watch: a loop doesn't", [
    WATCHES,
    "feed.flips !== flips",
    "true",
  ]),
  bug("repeats-at-once", "Repeated answers don't back off", "watch: repeats back off", [
    WATCHES,
    "2 ** repeats - 1",
    "0",
  ]),
  bug("feeds-unshared", "Each watch evaluates its query itself", "watch: equal ones share", [
    FEEDS,
    "key = keyOf(name, input)",
    "key = Symbol()",
  ]),
  bug("watches-take-all-time", "Watches run after every command", "watch: idle ones get", [
    "member/application/time-share",
    "SHARE = 0.1",
    "SHARE = 1",
  ]),
  bug("lone-watch-held-back", "A lone watch waits for its share of the time", "watch: a lone one", [
    FEEDS,
    "this.#feeds.size === 1",
    "false",
  ]),
  bug("key-ttl-rounded-down", "The deadline of a key is rounded down", "ttlMs: the key stays", [
    TTLS,
    "Math.ceil((timeMs + ttlMs + GRACE_MS)",
    "Math.floor((timeMs + ttlMs)",
  ]),
  bug("client-ttls-dropped", "A member ignores the TTLs of a client", "ttlMs: it ends on time", [
    "member/peer-port/client-answers",
    "{ ...plain, isOfProgram: true }",
    "{ ...plain, isOfProgram: true, ttlsMs: plain.ttlsMs?.map(() => 30_000) }",
  ]),
];
