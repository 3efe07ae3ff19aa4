/** Planted bugs in the values that leave memory. */

import type { Change, PlantedBug } from "./bug.ts";
import { BY_STORE, inLibrary } from "./checks.ts";

function bug(name: string, rule: string, title: string, change: Change): PlantedBug {
  return { name, title, cites: [rule], changes: [change], ...BY_STORE, seedsMax: 1000 };
}

/** For the rules that need whole members. */
function ofMembers(planted: PlantedBug, check: string): PlantedBug {
  return { ...planted, ...inLibrary("disks", [check]) };
}

export const CACHE_BUGS: readonly PlantedBug[] = [
  bug(
    "evicted-before-durable",
    "cache-1",
    "Values leave memory after a checkpoint that has failed",
    {
      file: "kv/packs/write-checkpoint.js",
      find: "if (isDurable)",
      put: "if (true)",
    },
  ),
  bug(
    "read-pack-removed",
    "cache-2",
    "A pack goes with its checkpoints, although rows point into it",
    {
      file: "replica/store/packs/pack-store.js",
      find: "return !this.#readers.has(id);",
      put: "return true;",
    },
  ),
  bug("pending-read-keeps-no-pack", "cache-2", "A read that waits doesn't keep its pack", {
    file: "kv/cache/late-values.js",
    find: "versions.addresses.keep(file)",
    put: "() => {}",
  }),
  bug("value-unchecked", "cache-3", "A value from a pack is used without its checksum", {
    file: "kv/cache/value-cache.js",
    find: "this.matches(found, value)",
    put: "found.length === value.length",
  }),
  bug("event-before-value", "cache-4", "A watch reports an event before its value has arrived", {
    file: "kv/watch/watch.js",
    find: "if (pending.hasArrived) {",
    put: "if (true) {",
  }),
  bug("unread-value-decides", "cache-5", "A command goes on without a value that it can't read", {
    file: "kv/store-machine.js",
    find: "if (late.isLost)",
    put: "if (!late.isForResponse)",
  }),
  bug(
    "start-trusts-rows",
    "cache-6",
    "A start that skips the values doesn't verify the rows either",
    {
      file: "replica/store/snapshots/open-snapshots.js",
      find: "await examinePack(disk, pack, rows.verified, rows.user);",
      put: ";",
    },
  ),
  ofMembers(
    bug("replay-asks-no-member", "cache-6", "A replay asks no other member for a damaged value", {
      file: "member/peers/other-copies.js",
      find: "const others = sources ?",
      put: "const others = this.#parts.runtime() && sources ?",
    }),
    "members: none stops",
  ),
  ofMembers(
    bug("last-copy-replaced", "cache-7", "Checkpoints go on while only the log has a value", {
      file: "replica/store/packs/keep-damaged.js",
      find: "if (lacking.length === 0 && !hasWholeLog)",
      put: "if (true)",
    }),
    "values: no checkpoint replaces the last copy",
  ),
  ofMembers(
    bug("lost-value-stops-checkpoints", "cache-7", "No checkpoint lists a damaged pack again", {
      file: "replica/store/packs/keep-damaged.js",
      find: "if (lacking.length === 0 && !hasWholeLog)",
      put: "if (false)",
    }),
    "values: a lost one stops no checkpoint",
  ),
  ofMembers(
    bug("lost-history-kept", "cache-10", "Lost history keeps current values from being saved", {
      file: "kv/packs/write-checkpoint.js",
      find: "|| !fits)",
      put: "|| true)",
    }),
    "values: a damaged pack is written again",
  ),
  ofMembers(
    bug("renewal-waits-for-disk", "cache-8", "A renewal waits for the reads of commands", {
      file: "member/store/renewals/renewal-relay.js",
      find: "void this.#relay(id, batch);",
      put: ";",
    }),
    "lease.signal: outlasts slow reads",
  ),
  {
    ...ofMembers(
      bug("read-ahead-forgotten", "cache-9", "The values that were read for a write aren't kept", {
        file: "kv/cache/value-cache.js",
        find: "this.#keepAhead(value);",
        put: ";",
      }),
      "lease.signal: outlasts slow reads",
    ),
    // Renewals pass the commands that wait for the disk, so a second read only costs time.
    coveredBy: {
      file: "packages/member/test/cache.test.ts",
      name: "cache-9 a write reads the value that it needs only once",
    },
  },
];
