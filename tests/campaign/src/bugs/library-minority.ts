/** Planted bugs with which one ill member harms the callers on the others. */

import type { PlantedBug } from "./bug.ts";
import { inLibrary } from "./checks.ts";

function bug(
  name: string,
  title: string,
  [file, find, put]: readonly [file: string, find: string, put: string],
  ...checks: readonly string[]
): PlantedBug {
  const changes = [{ file: `${file}.js`, find, put }];
  const cites = ["docs/reference/guarantees.md"];
  const expected = checks.map((check) => `minority: ${check}`);
  return { name, title, cites, changes, ...inLibrary("minority", expected) };
}

export const LIBRARY_MINORITY_BUGS: readonly PlantedBug[] = [
  bug(
    "quota-follows-free-space",
    "A member that starts on a crowded disk lowers the quota of all",
    ["member/basics/budget", "const isInMemory =", "bytes = availableBytes; const isInMemory ="],
    "each call succeeds",
    "the quota stays",
  ),
  bug(
    "slow-leader-stays",
    "A leader whose event loop is busy goes on leading",
    ["member/leadership/preferred-leader", "this.#yieldIfSlow(now);", ""],
    "calls are as fast",
    "a slow leader hands over",
  ),
  bug(
    "slow-leader-asks-too-late",
    "A slow leader hands over from a timer, when the last answer is too old for the core",
    ["replica/replica", "this.#parts.driver.awaited = { from, listener };", "listener();"],
    "a slow leader hands over",
    "calls are as fast",
  ),
  bug(
    "full-voter-is-spare",
    "A voter without disk space counts as a spare one",
    ["replica/spare-voters", ".filter(isDurable)", ""],
    "a spare voter may fail",
  ),
  bug(
    "heartbeats-pass-stuck-entry",
    "Heartbeats pass a large entry of which no byte arrives",
    ["replica/driver/congestion", 'this.#network.isDelivering?.(to, "append")', "true"],
    "its clients are served",
    "each call succeeds",
  ),
  bug(
    "losing-leader-stays",
    "A leader stays although its entries keep getting lost",
    ["raft/leading", "if (blocksMajority(raft, leader))", "if (false)"],
    "its clients are served",
    "each call succeeds",
  ),
  bug(
    "pause-counts-once",
    "A long pause counts as one late timer",
    ["member/health/recent-delay", "Math.max(this.#medianMs, leastMs)", "this.#medianMs"],
    "a slow leader hands over",
    "calls are as fast",
  ),
  bug(
    "successor-cuts-off-member",
    "Voters don't report whom they can't reach",
    ["member/leadership/preferred-leader", "isVoter ? this.peers.unreached : []", "[]"],
    "each call succeeds",
    "its clients are served",
  ),
  bug(
    "client-stays-behind",
    "A client stays with a member that is behind",
    ["library/client/member-link", "isBehind === true", "false"],
    "its clients are served",
  ),
  bug(
    "open-calls-stay-behind",
    "A client that leaves a stuck member doesn't send its open calls again",
    ["library/client/mover", "one.isSent &&= one.item !== undefined", ""],
    "its clients are served",
    "large results arrive",
  ),
  bug(
    "former-member-unheard",
    "A client that leaves a slow member closes the connection on which its results would come",
    ["library/client/mover", "open.length === 0", "true"],
    "large results arrive",
  ),
  bug(
    "watcher-never-returns",
    "A client that has left a member because of one lag stays away",
    ["library/client/rebalancer", "this.#returnIfDue();", ""],
    "watchers return",
  ),
  bug(
    "balancer-is-one-member",
    "A client doesn't dial its load balancer again to reach another member",
    ["library/client/address-book", "this.listed.includes(current)", "true"],
    "locks stay",
    "its clients are served",
  ),
  bug(
    "silent-leader-is-current",
    "A learner that hears nothing keeps its clients",
    ["replica/replica", "isSilent ||", ""],
    "its clients are served",
  ),
  bug(
    "unreached-voter-is-absent",
    "A follower refuses writes because it doesn't reach a voter with space",
    ["member/peers/reports", "return id !== leader &&", "return false &&"],
    "its clients are served",
    "each call succeeds",
  ),
  {
    ...bug(
      "slow-member-keeps-others-out",
      "No replica is admitted while one member lags behind",
      ["member/autopilot/views", "< LAG_MS_MAX", "< SNAPSHOT_MS_MAX"],
      "a new replica joins",
    ),
    engine: "discovery-engine.js",
  },
];
