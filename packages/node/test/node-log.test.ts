/** Log lines for operators: wording, timing and repetition. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { raise } from "@holdfast/member";
import { NodeLog } from "../src/observing/node-log.ts";

class Scene {
  readonly lines: string[] = [];
  now = 0;
  readonly log: NodeLog;

  constructor(hasDiscovery = false) {
    const at = (level: string) => (fields: object, text: string) => {
      assert.equal((fields as { node: number }).node, 1);
      this.lines.push(`${this.now / 1000} ${level}: ${text}`);
    };
    const logger = { debug: at("debug"), info: at("info"), warn: at("warn"), error: at("error") };
    this.log = new NodeLog(1, logger, () => this.now, hasDiscovery);
  }

  /** Advances the time while the status stays the same. */
  pass(seconds: number, status: Partial<Parameters<NodeLog["check"]>[0]> = {}): void {
    for (let i = 0; i < seconds; i++) {
      this.now += 1000;
      this.log.check({ snapshotIndex: 0, ...status });
    }
  }
}

test("a lasting problem is logged once a minute, and when it ends", () => {
  const scene = new Scene();
  scene.pass(2, { conditions: raise("no-leader", "no leader") });
  scene.pass(5);
  scene.pass(100, { conditions: raise("behind", "applied up to 3 of 9 committed") });
  scene.pass(3);
  assert.deepEqual(scene.lines, [
    "11 warn: applied up to 3 of 9 committed",
    "71 warn: applied up to 3 of 9 committed",
    "108 info: is ready again after 100 s",
  ]);
});

test("a disk that goes from low to full has not recovered", () => {
  const scene = new Scene();
  scene.pass(5, { conditions: raise("disk-low", "low") });
  scene.pass(5, { conditions: raise("disk-full", "full") });
  assert.deepEqual(scene.lines, ["4 warn: low", "9 warn: full"]);
});

test("failing snapshots are logged, ignoring the index", () => {
  const scene = new Scene();
  for (let index = 1; index < 60; index++)
    scene.pass(1, {
      conditions: raise("snapshot-failed", `can't save snapshots: ${index}: disk full`),
    });
  assert.deepEqual(scene.lines, ["4 warn: can't save snapshots: 4: disk full"]);
});

test("with discovery, the refusals of an ordinary scale-up are not warnings", () => {
  const [listed, discovering] = [new Scene(), new Scene(true)];
  for (const why of ["newcomer", "other-node", "other-cluster", "twin"] as const) {
    for (const { log } of [listed, discovering])
      log.network({ kind: "rejected", remote: "a", why, repeats: 0 });
  }
  assert.equal(listed.lines.length, 2);
  assert.deepEqual(discovering.lines, ["0 warn: rejected a: two processes use the same id"]);
});

test("the refusals while a member joins are warnings only if they go on", () => {
  const scene = new Scene();
  for (const second of [0, 1, 2, 100, 104, 108, 112]) {
    scene.now = 1000 * second;
    scene.log.network({ kind: "rejected", remote: "a", why: "other-node", repeats: 0 });
  }
  assert.match(scene.lines.join("\n"), /^112 warn: rejected a: .* its address is wrong$/);
});

test("other formats are logged only if they last, as a restarted worker has them briefly", () => {
  const scene = new Scene();
  const miss = {
    kind: "unconnected",
    peer: 2,
    lane: "append",
    why: "refused",
    repeats: 0,
  } as const;
  for (const second of [0, 1, 100, 104, 108, 112]) {
    scene.now = 1000 * second;
    scene.log.network({ kind: "rejected", remote: "a", why: "other-formats", repeats: 0 });
    scene.log.network({ ...miss, verdict: "other-formats" });
    scene.pass(1);
  }
  scene.pass(5);
  assert.match(scene.lines.join("\n"), /^112 warn: rejected a: .* too old .*\n11\d warn: can't/);
});

test("members that join a restored one cause no warning, and no line twice", () => {
  const scene = new Scene();
  const members = { voters: [1], outgoing: [], learners: [2], goal: [] };
  for (const second of [0, 1, 2, 100]) {
    scene.now = 1000 * second;
    scene.log.network({ kind: "rejected", remote: "a", why: "other-address", repeats: 0 });
    scene.log.event({ kind: "members-changed", index: second, ...members });
  }
  assert.deepEqual(scene.lines, [
    "0 info: changes the members to 1 +2",
    "100 info: changes the members to 1 +2",
  ]);
});

test("with discovery, the steps of a change of members have no lines of their own", () => {
  const [listed, discovering] = [new Scene(), new Scene(true)];
  const members = { voters: [1], outgoing: [], learners: [2], goal: [] };
  for (const { log } of [listed, discovering]) {
    log.event({ kind: "members-changed", index: 2, ...members });
  }
  assert.deepEqual(listed.lines, ["0 info: changes the members to 1 +2"]);
  assert.deepEqual(discovering.lines, []);
});

test("each unreachable peer is logged with the reason", () => {
  const scene = new Scene();
  const miss = (peer: number, why: string, answer: object = {}): void => {
    for (const lane of ["vote", "append"] as const) {
      scene.log.network({ kind: "unconnected", peer, lane, why, repeats: 0, ...answer });
    }
  };
  miss(2, "connect ECONNREFUSED 127.0.0.1:7102");
  miss(3, "refused as twin", { verdict: "twin" });
  scene.pass(4);
  scene.log.network({ kind: "connected", peer: 2, lane: "append", repeats: 0 });
  miss(3, "not yet: starting", { verdict: "starting" });
  scene.pass(100);
  assert.deepEqual(scene.lines, [
    "3 warn: can't connect to member 2: connect ECONNREFUSED 127.0.0.1:7102",
    "3 warn: can't connect to member 3: two processes use the same id",
    "4 info: is connected to member 2 again after 4.0 s",
    "4 info: is connected to member 3 again after 4.0 s",
  ]);
});

test("a planned restart of a peer is one line, and a peer that stays away is warned of", () => {
  const scene = new Scene();
  for (const peer of [2, 3]) {
    for (const lane of ["vote", "snapshot", "append"] as const) {
      scene.log.network({ kind: "lost", peer, lane, why: "it has shut down", repeats: 0 });
      scene.log.network({ kind: "unconnected", peer, lane, why: "refused", repeats: 0 });
    }
  }
  scene.pass(50);
  scene.log.network({ kind: "connected", peer: 2, lane: "append", repeats: 0 });
  scene.pass(70);
  scene.log.network({ kind: "unconnected", peer: 2, lane: "append", why: "killed", repeats: 0 });
  scene.pass(3);
  assert.deepEqual(scene.lines, [
    "0 info: sees member 2 shut down",
    "0 info: sees member 3 shut down",
    "50 debug: is connected to member 2 again after 50 s",
    "60 warn: can't connect to member 3: refused",
    "120 warn: can't connect to member 3: refused",
    "123 warn: can't connect to member 2: killed",
  ]);
});

test("a learner that was scaled away is one warning, even if its goodbye wasn't heard", () => {
  const scene = new Scene(true);
  scene.log.network({ kind: "unconnected", peer: 4, lane: "append", why: "gone", repeats: 0 });
  for (; scene.now < 600_000; scene.now += 1000) scene.log.check({ snapshotIndex: 0 }, [4]);
  assert.deepEqual(scene.lines, ["60 warn: can't connect to member 4: gone"]);
});

test("rejected connections are logged at most once a minute", () => {
  const scene = new Scene();
  for (let port = 0; port < 600; port++) {
    scene.now += 100;
    const remote = `10.0.0.9 port ${port}`;
    scene.log.network({ kind: "rejected", remote, why: "twin", repeats: 0 });
    scene.log.network({ kind: "rejected", remote, why: "not-a-peer", repeats: 0 });
  }
  assert.deepEqual(scene.lines, [
    "0.1 warn: rejected 10.0.0.9 port 0: two processes use the same id",
    "0.1 warn: rejected 10.0.0.9 port 0: the other side is not a Holdfast member",
  ]);
});

test("a problem with the certificate is logged while it lasts, but not while files are copied", () => {
  const scene = new Scene();
  const certificate = (problem: string | undefined): void => {
    scene.log.network({ kind: "certificate", validTo: "May 1", problem, repeats: 0 });
  };
  certificate("The key doesn't belong to it");
  scene.pass(1);
  certificate(undefined);
  scene.pass(5);
  certificate("It has expired");
  scene.pass(70);
  certificate(undefined);
  assert.deepEqual(scene.lines, [
    "1 info: uses a new certificate, valid until May 1",
    "9 warn: has a problem with TLS: It has expired",
    "69 warn: has a problem with TLS: It has expired",
    "76 info: has a good certificate again after 70 s",
    "76 info: uses a new certificate, valid until May 1",
  ]);
});

test("a new snapshot is logged once, but not one from before the start or from the leader", () => {
  const scene = new Scene();
  scene.pass(2, { snapshotIndex: 1000 });
  scene.pass(2, { snapshotIndex: 12_000 });
  scene.log.event({ kind: "snapshot-installed", index: 20_000, term: 3 });
  scene.pass(2, { snapshotIndex: 20_000 });
  assert.deepEqual(scene.lines, [
    "3 info: saved a snapshot up to entry 12,000",
    "4 info: got a snapshot up to entry 20,000 from the leader",
  ]);
});

test("elections are logged as info, a failure as error, and commits not at all", () => {
  const scene = new Scene();
  scene.log.event({ kind: "stepped-down", term: 3, why: "lost-quorum" });
  scene.log.event({ kind: "committed", index: 5 });
  scene.log.failed(new Error("the disk is gone"));
  assert.equal(scene.lines.length, 2);
  assert.match(scene.lines[0] ?? "", /^0 info: .*3/);
  assert.equal(scene.lines[1], "0 error: has stopped: the disk is gone");
});
