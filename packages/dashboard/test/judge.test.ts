/** The verdict: what it says, what it offers, and what it doesn't claim. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { observe } from "../src/cluster.ts";
import { judge } from "../src/judge.ts";
import type { Verdict } from "../src/verdict.ts";
import { FakeCluster, type Patch } from "./fake-cluster.ts";

function running(size = 3): FakeCluster {
  const cluster = new FakeCluster(size, 1_700_000_000_000);
  cluster.run(20_000);
  return cluster;
}

function verdictOn(cluster: FakeCluster): Verdict {
  return judge({ cluster: observe(cluster.view()), events: cluster.events.toReversed() });
}

/** Verdict on a healthy cluster after changes to one follower. */
function verdictWith(patch: Patch, hasControls = true): Verdict {
  const cluster = running();
  cluster.hasControls = hasControls;
  assert.equal(cluster.leader, 1);
  cluster.patches.set(2, patch);
  return verdictOn(cluster);
}

test("a healthy cluster invites to kill its leader", () => {
  const { headline, reason, step } = verdictOn(running());
  assert.equal(headline, "All three members agree. Member 1 leads.");
  assert.equal(
    reason,
    "Kill any one of them: the others go on, and the test checks that nothing acknowledged is lost.",
  );
  assert.deepEqual(step, { kind: "server", id: 1, action: "kill", label: "Kill the leader" });
});

test("a dispute is the headline, with the command that ends it", () => {
  const text =
    "serves no call of the state machine: keep it with `holdfast member adopt 1`, and so on";
  const conditions = [{ code: "differs", text, remedy: "", isTrouble: false }];
  const { headline, reason, step } = verdictWith({ status: { conditions } });
  assert.equal(headline, "The members differ, and wait for you to choose.");
  assert.match(String(reason), /^Each member serves no call of the state machine/);
  assert.deepEqual(step, { kind: "command", text: "holdfast member adopt 1" });
});

test("the headline names an overdue job, unless a member is missing", () => {
  const cluster = running();
  const verdictWithJobs = (...names: readonly string[]): Verdict => {
    const problems = names.map((name) =>
      name === "order"
        ? ({ kind: "lock", name, state: "blocked", text: "" } as const)
        : ({ kind: "job", name, state: "overdue", text: "Run `it`." } as const),
    );
    return judge({ cluster: observe(cluster.view()), events: [], problems });
  };

  assert.deepEqual(verdictWithJobs("mail"), {
    headline: "The job mail is overdue.",
    reason: "Run it.",
  });
  assert.deepEqual(verdictWithJobs("x".repeat(99), "b", "c", "order"), {
    headline: `The job ${"x".repeat(24)}… is overdue. The lock order is blocked. The job b is overdue.`,
    reason: "Run it. At least 1 more has a problem.",
  });
  cluster.control(3, "kill");
  assert.match(verdictWithJobs("mail").headline, /^Member 3 is missing/);
});

test("a leader that waits for a preferred member says why", () => {
  const cluster = running();
  const handOver = "Node 1 leads in place of node 2, which has a higher priority but was paused.";
  cluster.patches.set(1, { status: { handOver } });

  assert.match(
    verdictOn(cluster).reason,
    /^Member 1 leads in place of member 2, .* was paused\. One may fail/,
  );
});

test("nothing was lost is said only while the test runs and has found every value", () => {
  const cluster = running();
  cluster.control(1, "kill");
  cluster.run(2000);
  assert.match(verdictOn(cluster).headline, /^Member \d took over in 0\.4 s\. Nothing was lost\.$/);
  cluster.writes.perSecond = 0;
  assert.match(verdictOn(cluster).headline, /^Member \d took over in 0\.4 s\.$/);
  cluster.lostKeys = ["a"];
  const { headline, isTrouble } = verdictOn(cluster);
  assert.equal(headline, "1 acknowledged write is missing.");
  assert.equal(isTrouble, true);
});

test("a new leader is announced together with its event", () => {
  const cluster = running();
  cluster.control(1, "kill");
  cluster.run(200);
  const before = observe(cluster.view());
  const events = cluster.events.toReversed();
  cluster.run(300);
  const after = observe(cluster.view(), before);
  assert.ok(after.leader);
  const electing = "Member 1 is missing. The others elect a leader.";
  assert.equal(judge({ cluster: before, events }).headline, electing);
  assert.equal(judge({ cluster: after, events }).headline, electing);
  const told = judge({ cluster: after, events: cluster.events.toReversed() });
  assert.match(told.headline, /^Member \d took over in 0\.4 s\./);
});

test("a takeover isn't told with a server that failed later", () => {
  const cluster = running();
  cluster.control(1, "kill");
  cluster.run(2000);
  cluster.control(1, "start");
  cluster.run(2000);
  cluster.control(1, "pause");
  cluster.run(1000);
  assert.equal(verdictOn(cluster).headline, "Member 1 is missing. The others go on.");
});

test("each fault of a server has a reason and a step that helps", () => {
  const faults: readonly (readonly [Patch["view"], RegExp, string | undefined])[] = [
    [
      { process: "killed", startsInMs: 3500 },
      /^Member 2 was killed and starts again in 4 s\./,
      "start",
    ],
    [
      { process: "failed", note: "port 7102 is in use" },
      /^Member 2 can't start: port 7102 is in use\./,
      "start",
    ],
    [{ process: "paused" }, /^Member 2 is paused\./, "resume"],
    [{ isCutOff: true }, /^Member 2 is cut off from the others\./, "join"],
    [{ statusAgeMs: 12_000 }, /^Member 2 hasn't answered for 12 s\./, "kill"],
  ];
  for (const [view, reason, action] of faults) {
    const verdict = verdictWith({ view: view ?? {} });
    assert.equal(verdict.headline, "Member 2 is missing. The others go on.");
    assert.match(verdict.reason, reason);
    assert.match(verdict.reason, / Now one more failure would stop writes\.$/);
    assert.equal(verdict.step?.kind === "server" ? verdict.step.action : undefined, action);
  }
});

test("a server stops only if the cluster does", () => {
  const { headline, step } = verdictWith({ view: { process: "stopped" } });
  assert.equal(headline, "The cluster is stopping.");
  assert.equal(step, undefined);
});

test("a server that has just started is catching up while it applies its log", () => {
  const status = { trouble: "applied up to 3 of 9 committed", upMs: 400, applied: 3 };
  const { headline, reason } = verdictWith({ status });
  assert.equal(headline, "Member 2 is catching up.");
  assert.match(reason, /^\d+ entr(y|ies) to go\. Until member 2 is level, one more failure/);
});

test("a server that starts isn't called missing", () => {
  const { headline, reason, step } = verdictWith({ view: { process: "starting" } });
  assert.equal(headline, "Member 2 is starting. The others go on.");
  assert.equal(reason, "Now one more failure would stop writes.");
  assert.equal(step, undefined);
});

test("a failed node says why", () => {
  const status = { state: "failed", trouble: "Node 2 has stopped: fsync failed (EIO)." } as const;
  assert.match(verdictWith({ status }).reason, /^Member 2 has stopped: fsync failed \(EIO\)\. Now/);
});

test("a cluster of one can lose no server", () => {
  const cluster = running(1);
  cluster.hasControls = false;
  assert.equal(verdictOn(cluster).reason, "None may fail without an interruption.");
});

test("the leader's count of the voters that may fail holds, even if all seem well", () => {
  const cluster = running(5);
  cluster.hasControls = false;
  assert.equal(verdictOn(cluster).reason, "Two may fail without an interruption.");
  cluster.patches.set(cluster.leader, { status: { spareVoters: 1 } });
  assert.equal(verdictOn(cluster).reason, "One may fail without an interruption.");
});

test("learners neither add to the voters that may fail, nor stop writes when they are missing", () => {
  const cluster = running(7);
  cluster.hasControls = false;
  const ids = [1, 2, 3, 4, 5, 6, 7];
  const members = ids.map((id) => {
    return { id, part: id <= 3 ? "voter" : "learner", address: "", isLeader: id === 1 } as const;
  });
  const lose = (...lost: number[]): Verdict => {
    for (const id of ids) {
      const view = lost.includes(id) ? { statusAgeMs: 9000 } : {};
      cluster.patches.set(id, { status: { members }, view });
    }
    return verdictOn(cluster);
  };
  assert.equal(lose().reason, "One voter may fail without an interruption.");
  assert.match(lose(4, 5, 6, 7).reason, / One more voter may fail\.$/);
  assert.match(lose(3).reason, / Now one more failure would stop writes\.$/);
  assert.match(lose(1, 2).headline, /^Writes have stopped: two of three voters are missing/);
});

test("without controls the step is a command", () => {
  const { step } = verdictWith({ view: { statusAgeMs: 9000 } }, false);
  assert.deepEqual(step, { kind: "command", text: "holdfast status --members 127.0.0.1:7002" });
});

test("trouble and failed snapshots of running servers are told", () => {
  const late = verdictWith({
    status: { trouble: "Node 2 has applied entries only up to 3 of 9." },
  });
  assert.equal(late.headline, "Member 2 isn't ready yet.");
  assert.match(late.reason, /^Member 2 has applied entries only up to 3 of 9\. The others/);
  const full = verdictWith({ status: { snapshotFailure: "no space left on the disk" } });
  assert.equal(full.headline, "Member 2 can't save snapshots.");
  assert.match(full.reason, /^No space left on the disk\./);
});

test("without a majority it says whom to bring back", () => {
  const cluster = running(5);
  for (const id of [2, 3, 5]) cluster.control(id, "pause");
  cluster.run(2000);
  const { headline, reason, step } = verdictOn(cluster);
  assert.equal(headline, "Writes have stopped: three of five members are missing.");
  assert.equal(reason, "Three must agree on each write. Bring back member 2, 3 or 5.");
  assert.deepEqual(step, { kind: "server", id: 2, action: "resume", label: "Resume member 2" });
});

test("an election becomes trouble when it takes too long", () => {
  const cluster = running();
  for (const { id } of cluster.servers) {
    const peers = [{ id: (id % 3) + 1, roundTripMs: null }];
    cluster.patches.set(id, { status: { role: "candidate", leader: 0, peers } });
  }
  const early = observe(cluster.view());
  assert.equal(judge({ cluster: early, events: [] }).headline, "The members elect a leader.");
  cluster.run(5000);
  const { headline, reason } = judge({ cluster: observe(cluster.view(), early), events: [] });
  assert.equal(headline, "Writes have stopped: no member wins an election.");
  assert.match(reason, /Member 1 doesn't reach member 2: check the network/);
});

test("the time for an election begins when a majority is back", () => {
  const cluster = running();
  cluster.control(2, "pause");
  cluster.control(3, "pause");
  let known = observe(cluster.view());
  cluster.run(8000);
  known = observe(cluster.view(), known);
  assert.match(judge({ cluster: known, events: [] }).headline, /^Writes have stopped: two/);
  cluster.control(2, "resume");
  known = observe(cluster.view(), known);
  assert.equal(
    judge({ cluster: known, events: [] }).headline,
    "Member 3 is missing. The others elect a leader.",
  );
});

test("a new cluster says what it waits for", () => {
  const cluster = running();
  const trouble = "Node 1 is waiting for 3: a new cluster starts once all its nodes are running.";
  const status = { clusterId: 0, role: "follower", leader: 0, trouble } as const;
  for (const id of [1, 2]) cluster.patches.set(id, { status });
  cluster.patches.set(3, { view: { process: "starting" } });
  const { headline, reason } = verdictOn(cluster);
  assert.equal(headline, "The cluster hasn't started yet.");
  assert.equal(
    reason,
    "Member 1 is waiting for 3: a new cluster starts once all its members are running.",
  );
});

test("a lost connection claims nothing and says how to start the cluster", () => {
  const cluster = observe(running().view());
  const { headline, reason, step, isTrouble } = judge({ cluster, events: [], silentMs: 12_000 });
  assert.equal(headline, "This page reaches no member.");
  assert.match(reason, /^Last heard 12 s ago, at entry \d+\./);
  assert.deepEqual(step, { kind: "command", text: "npm start" });
  assert.equal(isTrouble, true);
});
