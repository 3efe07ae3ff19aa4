/**
 * When an entry is committed: Figure 8 with five servers, and majorities for every cluster size. B1
 * and B7 of the catalogue (paper §5.3, §5.4.2).
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { NodeId } from "@holdfast/raft";
import { deadlineOf, majorityOf } from "@holdfast/raft";
import { Cluster } from "./cluster.ts";
import { acknowledge, candidate, matchedLeader, type Past, termsOf } from "./kit.ts";
import { appendResponse, voteResponse } from "./messages.ts";

/** Five servers whose messages only reach the servers that the figure shows. */
class Figure8 {
  readonly cluster = new Cluster(Array<Past>(5).fill({ seed: 8 }));

  /** Delivers messages among `ids` until none are left. All others are lost. */
  among(...ids: readonly NodeId[]): void {
    const { servers, cut } = this.cluster;
    cut.clear();
    for (const { id: from } of servers) {
      for (const { id: to } of servers) {
        if (!ids.includes(from) || !ids.includes(to)) cut.add(`${from}>${to}`);
      }
    }
    this.cluster.stabilize();
  }

  /** `id` asks `others` for their votes in this term. Returns its role after that. */
  campaign(id: NodeId, term: number, ...others: readonly NodeId[]): string {
    const { cluster } = this;
    const server = cluster.server(id);
    while (server.raft.term < term) {
      cluster.now = Math.max(cluster.now, deadlineOf(server.raft));
      cluster.tick(server);
    }
    this.among(id, ...others);
    assert.equal(server.raft.term, term);
    return server.role.kind;
  }

  propose(id: NodeId, text: string, ...others: readonly NodeId[]): void {
    this.cluster.server(id).propose(text);
    this.among(id, ...others);
  }

  crash(id: NodeId): void {
    this.cluster.server(id).crash();
  }

  restart(id: NodeId): void {
    this.cluster.server(id).restart();
  }

  terms(id: NodeId): readonly number[] {
    return termsOf(this.cluster.server(id));
  }

  commit(id: NodeId): number {
    return this.cluster.server(id).raft.commit;
  }
}

/** (a) to (c): S1 leads term 4, and S1, S2 and S3, a majority, have 2^2. S5 is down and has 2^3. */
function figure8C(): Figure8 {
  const scene = new Figure8();
  assert.equal(scene.campaign(1, 1, 2, 3, 4, 5), "leader");
  scene.propose(1, "one", 2, 3, 4, 5);
  scene.crash(1);
  scene.restart(1);
  assert.equal(scene.campaign(1, 2, 2, 3, 4, 5), "leader");
  scene.propose(1, "two", 2);
  assert.deepEqual([scene.terms(1), scene.terms(2), scene.terms(3)], [[1, 2], [1, 2], [1]]);
  scene.crash(1);
  assert.equal(scene.campaign(5, 3, 3, 4), "leader");
  scene.propose(5, "three");
  assert.deepEqual(scene.terms(5), [1, 3]);
  scene.crash(5);
  scene.restart(1);
  assert.equal(scene.campaign(1, 4, 2, 3), "leader");
  for (const id of [1, 2, 3]) assert.deepEqual(scene.terms(id), [1, 2], `S${id}`);
  return scene;
}

test("B1 Figure 8 (d): S5 overwrites an entry of an earlier term, though a majority had it", () => {
  const scene = figure8C();
  assert.ok(scene.commit(1) < 2, `committed up to ${scene.commit(1)}`);
  scene.crash(1);
  scene.restart(5);
  assert.equal(scene.campaign(5, 5, 2, 3, 4), "leader");
  scene.propose(5, "five", 2, 3, 4);
  for (const id of [2, 3, 4, 5]) assert.deepEqual(scene.terms(id), [1, 3, 5], `S${id}`);
  assert.equal(scene.commit(5), 3);
});

test("B1 Figure 8 (e): a later entry of the current term commits both, and S5 can't win", () => {
  const scene = figure8C();
  scene.propose(1, "four", 2, 3);
  assert.equal(scene.commit(1), 3);
  scene.crash(1);
  scene.restart(5);
  assert.equal(scene.campaign(5, 5, 2, 3, 4), "candidate");
  assert.deepEqual(
    [scene.terms(2), scene.terms(3)],
    [
      [1, 2, 4],
      [1, 2, 4],
    ],
  );
});

const SIZES = [1, 2, 3, 4, 5, 6, 7, 8, 9];

/** The ids of the first `count` peers of server 1. */
function peers(count: number): readonly NodeId[] {
  return Array.from({ length: count }, (_, at) => at + 2);
}

test("B7 for 1 to 9 servers a bare majority elects a leader, and one vote fewer doesn't", () => {
  const needed = SIZES.map((voters) => {
    const node = candidate({ voters, term: 3 });
    let votes = 1;
    for (const from of peers(voters - 1)) {
      if (node.role.kind === "leader") break;
      node.receive(voteResponse({ from, term: 4 }));
      votes += 1;
    }
    assert.equal(node.role.kind, "leader");
    return votes;
  });
  assert.deepEqual(needed, [1, 2, 2, 3, 3, 4, 4, 5, 5]);
});

test("B7 for 1 to 9 servers an entry is committed by a bare majority of disks, and not by one fewer", () => {
  for (const isOwnFirst of [true, false]) {
    const needed = SIZES.map((voters) => {
      const node = matchedLeader({ voters });
      node.propose("x");
      node.take();
      const holders = peers(voters - 1).map((id) => () => acknowledge(node, id));
      const own = (): void => void node.persist();
      const all = isOwnFirst ? [own, ...holders] : [...holders, own];
      return (
        1 +
        all.findIndex((hold) => {
          hold();
          return node.raft.commit === 1;
        })
      );
    });
    assert.deepEqual(needed, [1, 2, 2, 3, 3, 4, 4, 5, 5], `own disk first: ${isOwnFirst}`);
  }
});

test("B7 for 1 to 9 servers a leader that doesn't hear from a bare majority steps down", () => {
  for (const voters of SIZES) {
    for (let heard = 0; heard < voters; heard++) {
      const node = matchedLeader({ voters, config: { checkQuorum: true } });
      for (let ms = 0; ms < 1000 && node.role.kind === "leader"; ms += 10) {
        node.later(10);
        node.settle();
        if (node.role.kind !== "leader") break;
        const { seq } = node.leader;
        for (const from of peers(heard)) node.receive(appendResponse({ from, seq, index: 0 }));
      }
      const isMajority = heard + 1 >= majorityOf(voters);
      assert.equal(node.role.kind === "leader", isMajority, `${heard + 1} of $membersOf(voters)`);
    }
  }
});
