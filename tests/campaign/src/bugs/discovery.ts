/** Planted bugs in founding and in the policy for votes, for `npm run sim -- --discovery`. */

import type { Change, PlantedBug } from "./bug.ts";

const FINDER = "member/discovery/dns-finder.js";
const OBSTACLES = "member/discovery/obstacles.js";
const SURVEY = "member/survey/survey.js";
const POLICY = "member/autopilot/policy.js";
const PEER = "member/peers/peer.js";
const VIEWS = "member/autopilot/views.js";
const VOTES = "member/autopilot/votes.js";

type Entry = Pick<PlantedBug, "name" | "title" | "expect" | "recipe"> & {
  readonly changes: readonly (readonly [file: string, find: string, put: string])[];
  /** The test in `votes.test.ts`, if the simulator has no such situation. */
  readonly test?: string;
};

const ENTRIES: readonly Entry[] = [
  {
    name: "founds-by-count",
    title: "Any three empty replicas found a cluster, as in Consul",
    expect: ["founding: is by the three seats"],
    recipe: "volumes",
    changes: [
      [FINDER, "own.number === 1", "neighbors.every((one) => one.number > own.number)"],
      [FINDER, "filter(({ number }) => SEATS.includes(number))", "slice(0, 3)"],
      [FINDER, "hasSeats: ", "hasSeats: seats.length === 3 || "],
    ],
  },
  {
    name: "founds-beside-cluster",
    title: "Three empty seats found a cluster although another replica has one",
    expect: ["founding: each address has answered"],
    recipe: "volumes",
    changes: [[OBSTACLES, " ?? clusterIn(own, survey, name)", ""]],
  },
  {
    name: "founds-beside-silence",
    title: "An address that doesn't answer counts as an empty replica",
    expect: [
      "founding: each address has answered",
      "founding: the answers",
      "founding: each empty",
    ],
    recipe: "volumes",
    changes: [[OBSTACLES, "if (silent !== undefined)", "if (false)"]],
  },
  {
    name: "founds-on-old-answers",
    title: "A founder waits for slow answers, and counts the earlier ones without limit",
    expect: ["founding: the answers are at most"],
    recipe: "roll",
    changes: [
      [OBSTACLES, " || now - round.askedAt > ANSWER_MS", ""],
      [SURVEY, "const REPLY_MS = 3000", "const REPLY_MS = 30000"],
    ],
  },
  {
    name: "empty-at-once",
    title: "A new directory says that it is empty as soon as it runs",
    expect: ["founding: each empty replica"],
    changes: [[FINDER, "1.1 * ANSWER_MS", "0"]],
  },
  {
    name: "init-in-any-replica",
    title: "Any numbered replica accepts holdfast init",
    expect: ["founding: init works only"],
    recipe: "roll",
    changes: [["replica/store/phase.js", "isFirst || !isNumbered", "true"]],
  },
  {
    name: "any-address-is-neighbor",
    title: "A replica trusts its own answer from DNS, whatever the other one has got",
    expect: ["joining: only replicas of", "joining: no directory enters"],
    recipe: "addresses",
    changes: [[SURVEY, " && answer.includes(one)", ""]],
  },
  {
    name: "stranger-is-called-back",
    title: "An empty replica enters any cluster that calls its number",
    expect: ["joining: no directory enters"],
    recipe: "addresses",
    changes: [
      ["replica/identity/joining.js", "neighborhood.addressOf(from, clusterId)", "hello.address"],
    ],
  },
  {
    name: "admits-all-at-once",
    title: "The leader admits a replica while another one gets its snapshot",
    expect: ["joining: one transfer"],
    recipe: "slow-join",
    changes: [[POLICY, "from === undefined || isTransferring(cluster)", "from === undefined"]],
  },
  {
    name: "admits-without-limit",
    title: "The leader admits any number of replicas",
    expect: ["joining: at most 15"],
    recipe: "crowd",
    changes: [[POLICY, "cluster.views.length >= MEMBERS_MAX", "false"]],
  },
  {
    name: "gone-learners-fill-cluster",
    title: "Learners that are gone keep a running replica out of a full cluster",
    expect: ["joining: a learner that is gone"],
    recipe: "crowd",
    changes: [[POLICY, "? dispensable(cluster) :", "? undefined :"]],
  },
  {
    name: "admits-removed-member",
    title: "The leader admits a stopped member by an answer from before its removal",
    expect: ["joining: a member that was stopped"],
    recipe: "add",
    changes: [[VOTES, "<= this.#removedAt", "< 0"]],
  },
  {
    name: "promotes-one-by-one",
    title: "A single voter gets a second one without a third",
    expect: ["votes: one or three"],
    changes: [[POLICY, "receivers.length < missing", "receivers.length === 0"]],
  },
  {
    name: "swap-promotes-first",
    title: "The learner gets a vote while the silent voter keeps its own",
    expect: ["votes: one or three"],
    recipe: "outage",
    changes: [[POLICY, '"swap", cluster, [giver]', '"swap", cluster, []']],
  },
  {
    name: "gone-voter-is-dropped",
    title: "A silent voter loses its vote although no learner can take it",
    expect: ["votes: their number never falls"],
    changes: [
      [
        POLICY,
        'receiver && moveVotes("swap", cluster, [giver], [receiver])',
        'moveVotes("swap", cluster, [giver], receiver ? [receiver] : [])',
      ],
      [VOTES, "decision.request.voters.length >= voters.length", "true"],
    ],
  },
  {
    name: "swaps-at-once",
    title: "A voter loses its vote as soon as it is silent",
    expect: [
      "votes: a voter is swapped only",
      "votes: a rolling restart",
      "votes: a working voter",
    ],
    recipe: "outage",
    changes: [[PEER, "if (silentMsOf(peer) < around.replaceAfterMs)", "if (false)"]],
  },
  {
    name: "vote-for-fresh-learner",
    title: "A learner gets a vote as soon as it has caught up",
    expect: ["votes: only a fit learner"],
    changes: [[VIEWS, "STABLE_TIMEOUTS * outlook.timeoutMs", "0"]],
  },
  {
    name: "vote-for-closing-learner",
    title: "A closing voter may hand over to a learner that is closing too",
    expect: ["votes: no closing member", "votes: an orderly scale-down", "votes: a deployment"],
    recipe: "redeploy",
    changes: [[POLICY, 'health === "fit") && !isClosing', 'health === "fit")']],
  },
  {
    name: "closes-without-waiting",
    title: "A closing voter leaves once it has told the leader",
    expect: ["votes: an orderly scale-down"],
    recipe: "scale",
    changes: [
      ["member/autopilot/closing.js", "mayLeave === true && term === replica.term", "true"],
    ],
  },
  {
    name: "closes-while-needed",
    title: "A voter closes at once although another one is down or closing",
    expect: ["votes: restarts that overlap"],
    recipe: "roll",
    changes: [[VIEWS, "return !isMajority(members, stays);", "return false;"]],
  },
  {
    name: "vote-never-returns",
    title: "A seat that has lost its vote stays a learner",
    expect: ["healing: three fit members"],
    recipe: "flap",
    changes: [[POLICY, "returnToSeat(cluster) ??", ""]],
  },
  {
    name: "vote-stays-with-newer",
    title: "An old replica without a seat never gets its vote back",
    expect: ["healing: three fit members"],
    recipe: "outage",
    changes: [[POLICY, "returnToOldest(cluster) ??", ""]],
  },
  {
    name: "oldest-close-first",
    title: "When all replicas close, the votes stay with those that won't return",
    expect: ["votes: a deployment that also"],
    recipe: "redeploy",
    changes: [[POLICY, "others.length < VOTERS", "true"]],
  },
  {
    name: "vote-returns-amid-outage",
    title: "A working voter gives its vote to a seat while another voter is down",
    expect: ["votes: a working voter leaves"],
    recipe: "outage",
    changes: [[POLICY, "2 * staying.length <= voters.length", "false"]],
  },
  {
    name: "vote-flaps",
    title: "A seat gets its vote back as quickly after each failure",
    expect: ["votes: a seat that keeps failing"],
    recipe: "flap",
    changes: [[VOTES, "demoted.filter(isSeat)", "[]"]],
  },
  {
    name: "promotion-stays-open",
    title: "A change of voters waits forever for a member that is silent",
    expect: ["votes: a change that waits"],
    recipe: "add",
    changes: [[POLICY, "late.length === 0", "true"]],
  },
  {
    name: "forgets-early",
    title: "A learner is forgotten as soon as DNS drops it and its vote could move",
    expect: ["forgetting: only a learner"],
    recipe: "outage",
    changes: [[PEER, "silentMsOf(peer) >= around.forgetAfterMs", "true"]],
  },
  {
    name: "forgets-listed-learner",
    title: "A silent learner is forgotten although DNS has its address",
    expect: ["forgetting: not while"],
    recipe: "outage",
    changes: [[PEER, "around.mayBeInDns(peer.id)", "false"]],
  },
  {
    name: "forgets-during-transfer",
    title: "A learner is forgotten while another one gets the state",
    expect: ["forgetting"],
    changes: [[POLICY, "cluster.isDiffering || isTransferring(cluster)", "cluster.isDiffering"]],
    test: "votes-7 no learner is forgotten during a transfer",
  },
  {
    name: "forgets-amid-difference",
    title: "A learner is forgotten although it may have the only good state",
    expect: ["forgetting"],
    changes: [[POLICY, "cluster.isDiffering || ", ""]],
    test: "votes-7 a learner is forgotten after ten minutes, unless members differ, and can return",
  },
  {
    name: "pause-counts-as-silence",
    title: "Members count as silent for the time in which the leader stood still",
    expect: ["forgetting"],
    changes: [[PEER, "Math.min(moment.sinceLastMs, timeoutMs)", "moment.sinceLastMs"]],
    test: "votes-4 the time in which the leader stands still doesn't count as silence",
  },
  {
    name: "policy-ignores-lists",
    title: "The leader changes members while one of them has a list or an earlier release",
    expect: ["joining"],
    changes: [[VOTES, "!isInformed || isMixed(outlook)", "!isInformed"]],
    test: "votes-9 nothing changes until the last member with a list has moved to discovery",
  },
];

export const DISCOVERY_BUGS: readonly PlantedBug[] = ENTRIES.map(({ changes, test, ...entry }) => ({
  ...entry,
  cites: [/^(founding|joining)/.test(entry.expect[0] ?? "") ? "fault:dns-wrong" : "fault:scaling"],
  changes: changes.map(([file, find, put]): Change => ({ file, find, put })),
  engine: "discovery-engine.js",
  seedsMax: 300,
  ...(test && { coveredBy: { file: "packages/member/test/votes.test.ts", name: test } }),
}));
