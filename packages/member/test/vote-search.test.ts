/** The policy for votes in every state of small deployments, and without each of its guards. */

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type ClusterView,
  closesLast,
  type Decision,
  decide,
  type MemberView,
  mayLeave,
} from "../src/autopilot/policy.ts";
import { type Policy, type Scenario, search } from "./vote-model.ts";

const POLICY: Policy = { decide, mayLeave, closesLast };

const SPARE: Scenario = { numbers: [1, 2, 3, 4], voters: [1, 2, 3], faults: 2 };
const GROWING: Scenario = { numbers: [1, 2, 3], voters: [1], absent: [2, 3], faults: 2 };
const DISPLACED: Scenario = { numbers: [1, 2, 3, 4, 5], voters: [1, 4, 5], faults: 1 };
const UNNUMBERED = { numbers: [1005, 1004, 1003, 1002, 1001], voters: [1005, 1004, 1003] };
const MOVED: Scenario = { ...UNNUMBERED, voters: [1005, 1002, 1001], faults: 1 };
const SHRINKING: Scenario = { ...UNNUMBERED, faults: 0, isScaleDown: true };

function holdsIn(scenario: Scenario, kinds: readonly Decision["kind"][]): void {
  const verdict = search(scenario, POLICY);
  assert.equal(verdict.violation, undefined, `${verdict.violation}: ${verdict.run?.join(", ")}`);
  for (const kind of kinds) assert.ok(verdict.kinds.has(kind), `no state leads to ${kind}`);
}

test("votes-2 votes-4 votes-6 votes-7 votes-8 three seats and a learner heal after any two faults", () => {
  holdsIn(SPARE, ["swap", "return", "hand-over", "withdraw", "forget", "admit"]);
});

test("votes-2 votes-3 a cluster of one grows to three voters, with any two faults", () => {
  holdsIn(GROWING, ["admit", "promote", "withdraw"]);
});

test("votes-6 two votes return to their seats, with any fault", () => {
  holdsIn(DISPLACED, ["return", "hand-over"]);
});

test("votes-5 an orderly scale-down to three keeps a majority, whichever replicas go", () => {
  holdsIn(SHRINKING, ["hand-over"]);
  holdsIn({ ...DISPLACED, isScaleDown: true }, ["hand-over"]);
});

test("votes-12 votes return to the oldest of four replicas with any two faults, and of five with one", () => {
  holdsIn({ ...UNNUMBERED, numbers: [1005, 1004, 1003, 1002], faults: 2 }, ["swap", "return"]);
  holdsIn(MOVED, ["return", "hand-over"]);
});

test("votes-13 if all replicas close, the first three are left with a majority", () => {
  holdsIn({ ...UNNUMBERED, faults: 1, isRedeployed: true }, []);
  holdsIn({ ...MOVED, isRedeployed: true }, ["hand-over", "return"]);
  holdsIn({ ...DISPLACED, faults: 0, isRedeployed: true }, ["hand-over", "return"]);
});

/** The policy, with a wrong picture of each member. */
function seeing(change: (view: MemberView, cluster: ClusterView) => Partial<MemberView>): Policy {
  const distorted = (cluster: ClusterView): ClusterView => {
    const views = cluster.views.map((view) => ({ ...view, ...change(view, cluster) }));
    return { ...cluster, views };
  };
  return { mayLeave, decide: (cluster) => decide(distorted(cluster)) };
}

/** The policy, with other voters in one kind of decision. Without any, it leaves that kind out. */
function asking(
  kind: Decision["kind"],
  votersFor?: (decision: Decision, before: readonly number[]) => readonly number[],
): Policy {
  const changed = (cluster: ClusterView): Decision | undefined => {
    const decision = decide(cluster);
    if (decision?.kind !== kind) return decision;
    const voters = votersFor?.(decision, cluster.members.voters);
    return voters && { ...decision, request: { ...decision.request, voters } };
  };
  return { mayLeave, decide: changed };
}

const isSilentVoter = ({ id, health }: MemberView, { members }: ClusterView): boolean =>
  health === "silent" && members.voters.includes(id);

const UNGUARDED: Readonly<Record<string, readonly [Policy, Scenario, string]>> = {
  "a swap promotes first": [
    asking("swap", ({ to }, before) => [...before, ...to]),
    SPARE,
    "4 voters",
  ],
  "a swap removes first": [
    asking("swap", ({ from }, before) => before.filter((id) => !from.includes(id))),
    SPARE,
    "fewer voters",
  ],
  "learners are promoted one by one": [
    asking("promote", ({ to }, before) => [...before, ...to.slice(1)]),
    GROWING,
    "2 voters",
  ],
  "silent voters count towards the majority": [
    seeing((view, cluster) => (isSilentVoter(view, cluster) ? { health: "unfit" } : {})),
    SPARE,
    "a change without a majority",
  ],
  "a vote returns while another voter is closing": [
    seeing(({ id }) => (id <= 3 ? { isClosing: false } : {})),
    { numbers: [1, 2, 3, 4], voters: [1, 2, 4], faults: 2 },
    "a working majority is taken away",
  ],
  "a closing learner can get a vote": [
    seeing(({ id }, { members }) => (members.voters.includes(id) ? {} : { isClosing: false })),
    { numbers: [11, 12], voters: [11], faults: 2 },
    "changes never stop",
  ],
  "a closing voter doesn't wait": [
    { decide, mayLeave: () => true },
    SHRINKING,
    "a scale-down loses the majority",
  ],
  "a change is never withdrawn": [
    asking("withdraw"),
    { ...GROWING, faults: 1 },
    "a change stays open",
  ],
  "votes don't return": [asking("return"), { ...DISPLACED, faults: 0 }, "a seat has no vote"],
  "age doesn't count": [
    seeing(() => ({ createdAt: 0 })),
    { ...MOVED, faults: 0 },
    "an old replica has no vote",
  ],
  "the oldest replicas don't close last": [
    { decide, mayLeave },
    { ...MOVED, faults: 0, isRedeployed: true },
    "a deployment loses the majority",
  ],
  "a silent learner counts as fit": [
    seeing(({ id, health }) => (id <= 3 && health === "silent" ? { health: "stable" } : {})),
    { numbers: [1, 2, 3, 4], voters: [1, 2, 4], faults: 2 },
    "a working majority is taken away",
  ],
};

for (const [mistake, [policy, scenario, violation]] of Object.entries(UNGUARDED)) {
  test(`the search finds a violation if ${mistake}`, () => {
    assert.equal(search(scenario, policy).violation, violation);
  });
}
