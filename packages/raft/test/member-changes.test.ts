/** Changes of the members: which steps a leader takes, and when (paper §6, thesis §4). */

import assert from "node:assert/strict";
import process from "node:process";
import { test } from "node:test";
import type { Members, NodeId } from "@holdfast/raft";
import {
  deadlineOf,
  isMajority,
  membersOf,
  membersText,
  nextStep,
  withRequest,
} from "@holdfast/raft";
import fc from "fast-check";
import { clusterOf, isolate, leaderOf, membersIn, request, settleOn } from "./changing-cluster.ts";
import { appendResponse, snapshotResponse } from "./messages.ts";

const SEED = Number(process.env["SEED"] ?? 1);
test("thesis §4.1 all steps between any two configurations have majorities that overlap", () => {
  const ids = fc.uniqueArray(fc.integer({ min: 1, max: 6 }), { minLength: 1, maxLength: 5 });
  let joint = 0;
  fc.assert(
    fc.property(ids, ids, ids, (from, to, learners) => {
      const nodes = [] as const;
      let members = membersOf(from);
      let next = withRequest(members, { voters: to, learners, nodes }, 9);
      for (let steps = 0; ; steps++) {
        assert.ok(steps <= 4, "the steps never end");
        assertOverlap(members, next);
        members = next;
        if (members.outgoing.length > 0) joint++;
        // Another leader takes over wherever the current one would lose its vote.
        const leader = members.voters.find((id) => to.includes(id)) ?? members.voters[0] ?? 0;
        const step = nextStep(members, leader, () => true);
        if (step === undefined) break;
        if (step.kind === "append") next = step.members;
        else assert.fail(`${step.kind} for ${leader}`);
      }
      assert.deepEqual(members.voters, [...to].sort());
      const others = learners.filter((id) => !to.includes(id));
      assert.deepEqual(members.learners, others.sort());
    }),
    { seed: SEED, numRuns: 2000 },
  );
  assert.ok(joint > 100, `${joint} joint configurations`);
});

/** No set of servers is a majority of one configuration while the rest is one of the other. */
function assertOverlap(a: Members, b: Members): void {
  for (let set = 0; set < 128; set++) {
    const has = (id: NodeId): boolean => (set & (1 << id)) !== 0;
    assert.ok(!(isMajority(a, has) && isMajority(b, (id) => !has(id))), "two majorities");
  }
}

test("D14 thesis §4.2.1 a new server first catches up, then votes (members-6)", () => {
  const cluster = clusterOf(3, 4);
  const leader = leaderOf(cluster);
  cluster.cut.add(`${leader.id}>4`);
  const result = request(leader, [1, 2, 3, 4]);
  assert.ok(result.ok);

  cluster.run(1000);
  assert.deepEqual(membersIn(leader).voters, [1, 2, 3]);
  assert.deepEqual([membersIn(leader).learners, membersIn(leader).goal], [[4], [1, 2, 3, 4]]);

  cluster.cut.clear();
  settleOn(cluster, [1, 2, 3, 4]);
  assert.equal(membersIn(leader).version, result.first);
});

test("thesis §4.3 several servers are replaced through a joint configuration", () => {
  const cluster = clusterOf(3, 5);
  const leader = leaderOf(cluster);
  const [out = 0, alsoOut = 0] = [1, 2, 3].filter((id) => id !== leader.id);
  const wanted = [leader.id, 4, 5];
  assert.ok(request(leader, wanted).ok);

  settleOn(cluster, wanted);

  const changes = leader.takeEvents().filter((event) => event.kind === "members-changed");
  const steps = changes.map((event) => membersText(event));
  const learners = `1 2 3 +4 +5 -> ${wanted.join(" ")}`;
  assert.deepEqual(steps, [learners, `${wanted.join(" ")} and 1 2 3`, wanted.join(" ")]);
  assert.ok(deadlineOf(cluster.server(out).raft) === Number.POSITIVE_INFINITY);
  assert.ok(deadlineOf(cluster.server(alsoOut).raft) === Number.POSITIVE_INFINITY);
});

test("D3 §6 a change survives its leader, whenever it crashes (members-5)", () => {
  for (let step = 1; step <= 40; step += 3) {
    const cluster = clusterOf(3, 5);
    const leader = leaderOf(cluster);
    const other = leader.id === 1 ? 2 : 1;
    const wanted = [other, 4, 5];
    assert.ok(request(leader, wanted).ok);
    for (let round = 0; round < step; round++) cluster.deliverRound();
    cluster.run(step);
    const hasBegun = cluster.servers.some(({ raft, id }) => {
      return id !== leader.id && raft.log.members.version > 0;
    });
    leader.crash();
    cluster.run(1000);
    leader.restart();
    if (hasBegun) {
      settleOn(cluster, wanted, 20_000);
    } else {
      leaderOf(cluster);
    }
  }
});

test("C10 §6 a removed server learns it, and doesn't disturb the others (members-9)", () => {
  const cluster = clusterOf(3, 3);
  const leader = leaderOf(cluster);
  const gone = leader.id === 3 ? 2 : 3;
  const stay = [1, 2, 3].filter((id) => id !== gone);
  for (const id of stay)
    for (const link of [`${id}>${gone}`, `${gone}>${id}`]) cluster.cut.add(link);
  assert.ok(request(leader, stay).ok);
  settleOn(cluster, stay);
  cluster.run(5000);
  assert.ok(!leader.leader.peers.some(({ id }) => id === gone), "the leader gave up telling it");

  // It comes back after a long time, and asks for votes.
  cluster.cut.clear();
  const { term } = leader.raft;
  cluster.run(5000);

  assert.equal(leader.raft.term, term);
  assert.deepEqual(cluster.leaders(), [leader.id]);
  assert.equal(deadlineOf(cluster.server(gone).raft), Number.POSITIVE_INFINITY, "it has stopped");
});

test("members-9 a voter that is behind can't silence the server that has the newest members", () => {
  const cluster = clusterOf(2, 3);
  const leader = leaderOf(cluster);
  const other = leader.id === 1 ? 2 : 1;
  assert.ok(request(leader, [1, 2, 3]).ok);
  settleOn(cluster, [1, 2, 3]);
  const newest = cluster.server(3);
  const { term } = newest.raft;
  newest.step({
    kind: "received",
    message: {
      kind: "vote-response",
      from: other,
      to: 3,
      term,
      preVote: true,
      electionTerm: term + 1,
      granted: false,
      removedAt: 1,
    },
  });
  assert.notEqual(deadlineOf(newest.raft), Number.POSITIVE_INFINITY);
});

test("D1 D5 members-7 a leader changes no members before it has committed an entry of its term", () => {
  const cluster = clusterOf(4, 4);
  const first = leaderOf(cluster);
  cluster.run(100);
  const [second = 0] = [1, 2, 3, 4].filter((id) => id !== first.id);
  const next = cluster.server(second);
  assert.ok(first.step({ kind: "transfer", to: second }).ok);
  cluster.settleAll();
  while (next.role.kind !== "leader") cluster.deliverRound();
  assert.ok(next.raft.commit < next.raft.log.lastIndex);

  const early = request(next, [1, 2, 3]);
  assert.ok(!early.ok && early.reason === "members-busy");

  cluster.run(100);
  assert.ok(request(next, [1, 2, 3]).ok);
  const another = request(next, [1, 2]);
  assert.ok(!another.ok && another.reason === "members-busy", "one change at a time");
});

test("members-8 a request is refused if its majority can't be reached", () => {
  const cluster = clusterOf(5, 5);
  const leader = leaderOf(cluster);
  const others = [1, 2, 3, 4, 5].filter((id) => id !== leader.id);
  const [a = 0, b = 0, c = 0, d = 0] = others;
  cluster.server(a).crash();
  cluster.server(b).crash();
  cluster.run(1000);

  const unsafe = request(leader, [leader.id, a, b].sort());
  assert.ok(!unsafe.ok && unsafe.reason === "members-unsafe");
  assert.ok(request(leader, [leader.id, c, d].sort()).ok);
  settleOn(cluster, [leader.id, c, d].sort());
});

test("D5 members-12 of two requests that know the same version, one is refused", () => {
  const cluster = clusterOf(3, 5);
  const leader = leaderOf(cluster);
  cluster.run(100);
  const { version } = membersIn(leader);
  const first = request(leader, [1, 2, 3], [4], version);
  assert.ok(first.ok);
  cluster.run(100);
  const second = request(leader, [1, 2, 3], [5], version);
  assert.ok(!second.ok && second.reason === "members-changed");
  assert.equal(membersIn(leader).version, first.first);
});

test("B21 D10 members-13 a leader that is to lose its vote hands over, and never leads without a vote", () => {
  for (const replaced of [false, true]) {
    const cluster = clusterOf(3, 6);
    const leader = leaderOf(cluster);
    const wanted = replaced ? [4, 5, 6] : [1, 2, 3].filter((id) => id !== leader.id);
    assert.ok(request(leader, wanted).ok);
    settleOn(cluster, wanted);

    for (const event of leader.takeEvents()) {
      if (event.kind !== "members-changed") continue;
      assert.ok([...event.voters, ...event.outgoing].includes(leader.id), membersText(event));
    }
    const [next = 0] = cluster.leaders();
    assert.ok(wanted.includes(next));
    assert.equal(cluster.server(next).raft.term, leader.raft.term, "one election");
  }
});

test("a cluster can't be left without voters", () => {
  const cluster = clusterOf(1, 1);
  const result = request(leaderOf(cluster), []);
  assert.ok(!result.ok && result.reason === "malformed");
});

test("members-11 a learner with the newest log can't keep the voters from electing a leader", () => {
  // Server 2 takes over, reaches only the learner 4, and crashes. Then 1, 3 and 4 must go on.
  const cluster = clusterOf(3, 4);
  const first = leaderOf(cluster);
  assert.ok(request(first, [1, 2, 3], [4]).ok);
  cluster.run(200);
  const others = [1, 2, 3].filter((id) => id !== first.id);
  const [second = 0, third = 0] = others;
  for (const id of [second, third, 4]) isolate(cluster, first.id, id);
  cluster.run(2000);
  const next = cluster.server(cluster.leaders().find((id) => id !== first.id) ?? 0);
  for (const id of [1, 2, 3]) isolate(cluster, next.id, id);
  next.step({ kind: "propose", commands: [Uint8Array.of(1)] });
  cluster.run(50);
  assert.ok(
    cluster.server(4).raft.log.lastIndex <= next.raft.commit,
    "it got what isn't committed",
  );

  next.crash();
  cluster.cut.clear();
  const last = cluster.server(cluster.elect(5000));
  last.step({ kind: "propose", commands: [Uint8Array.of(2)] });
  const { lastIndex } = last.raft.log;
  cluster.run(500);
  assert.ok(last.raft.commit >= lastIndex);
});

test("members-10 answers of a removed server are ignored", () => {
  const cluster = clusterOf(3, 4);
  const leader = leaderOf(cluster);
  const { term, log } = leader.raft;
  const late = { from: 4, to: leader.id, term } as const;
  for (const message of [appendResponse(late), snapshotResponse(late)]) {
    assert.ok(leader.step({ kind: "received", message }).ok);
  }
  assert.equal(leader.raft.log.lastIndex, log.lastIndex);
});
