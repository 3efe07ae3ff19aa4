/** Planted bugs that show when entries or snapshots take seconds on their link. */

import type { PlantedBug } from "./bug.ts";
import { inLibrary } from "./checks.ts";

type Change = readonly [file: string, find: string, put: string];

function bug(
  name: string,
  title: string,
  rule: string,
  change: Change,
  check: string,
  ...further: readonly Change[]
): PlantedBug {
  const changes = [change, ...further].map(([file, find, put]) => ({
    file: `${file}.js`,
    find,
    put,
  }));
  return { name, title, cites: [rule], changes, ...inLibrary("links", [`links: ${check}`]) };
}

const SNAPSHOT = "replica/housekeeping/outgoing-snapshot";

export const LIBRARY_LINKS_BUGS: readonly PlantedBug[] = [
  bug(
    "heartbeats-wait-for-entry",
    "Heartbeats queue after a large entry",
    "links-1",
    ["replica/driver/driver", "congestion.mustBypass(packet)", "false"],
    "no election starts",
  ),
  {
    ...bug(
      "queued-entry-is-heartbeat",
      "Entries that wait on the link postpone the next heartbeat",
      "links-1",
      ["raft/replicate", "if (!isCongested(raft, peer))", ""],
      "no election starts",
    ),
    // In the recipe, the reads of the holders cause enough heartbeats.
    coveredBy: {
      file: "packages/raft/test/thin-links.test.ts",
      name: "links-1 entries that queue after a large one don't replace heartbeats",
    },
  },
  bug(
    "answers-wait-for-forward",
    "A follower's answers queue after the large command that it forwards",
    "links-2",
    ["replica/driver/driver", "raft.now < congestion.forwardingUntil", "false"],
    "no election starts",
  ),
  bug(
    "large-entry-times-out",
    "An entry counts as lost while it is on its link",
    "links-3",
    ["raft/leading", "isLate && mayBeReceiving(raft, peer)", "false"],
    "no election starts",
  ),
  bug(
    "large-command-forwarded-again",
    "A follower repeats a command while it is on its link",
    "links-4",
    ["replica/requests/resends", "transitMsMax(pendingBytes)", "0"],
    "a command is forwarded once",
  ),
  bug(
    "renewals-wait-for-link",
    "A follower on a congested link doesn't relay its renewals",
    "links-5",
    ["replica/requests/backlog", "this.#parts.driver.congestion.delaysCommands", "false"],
    "locks stay",
  ),
  bug(
    "renewals-wait-for-commit",
    "The leader confirms no renewal before a large entry is committed",
    "links-6",
    ["member/store/renewals/early-answers", "backlog.isStalled", "false"],
    "locks stay",
  ),
  bug(
    "uncommitted-renewal-counts-whole",
    "A holder relies on a renewal that is lost with the leader",
    "links-6",
    ["library/locks/lease", "sentMs - lackingMs", "sentMs"],
    "a lock has one holder",
  ),
  bug(
    "one-chunk-in-flight",
    "After the short table of packs, each chunk of a snapshot seems to queue",
    "links-8",
    [SNAPSHOT, "if (isFull)", ""],
    "a snapshot fills its link",
    [SNAPSHOT, "queuedChunks > QUEUED_CHUNKS_MAX", "true"],
  ),
  bug(
    "chunk-times-out",
    "A chunk counts as lost while it is on its link",
    "links-8",
    [SNAPSHOT, "this.#mayBeOnLink()", "false"],
    "a snapshot is sent once",
  ),
];
