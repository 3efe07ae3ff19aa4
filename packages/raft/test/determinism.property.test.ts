/**
 * The core is a function of its inputs: the same inputs give the same states and effects, and
 * returned effects never change.
 */

import assert from "node:assert/strict";
import process from "node:process";
import { test } from "node:test";
import { cloneRaft } from "@holdfast/explorer";
import {
  createRaft,
  deadlineOf,
  InvariantError,
  NOTHING_RESTORED,
  step,
  takeEffects,
} from "@holdfast/raft";
import fc from "fast-check";
import { Cluster, type Member } from "./cluster.ts";
import { Bench, type Overrides, type Past } from "./kit.ts";
import { freezeDeep, type Life, Recorder, replay } from "./recorder.ts";
import { type Dice, makeDice } from "./schedule.ts";

/** Set SEED to test other cases. A failure prints the values that replay it. */
const SEED = Number(process.env["SEED"] ?? 1);

const TURNS = 400;

const configs: fc.Arbitrary<Overrides> = fc.record({
  electionTimeoutMs: fc.constant(60),
  electionTimeoutMaxMs: fc.constantFrom(70, 120),
  heartbeatMs: fc.constantFrom(10, 30),
  retransmitMs: fc.constantFrom(15, 50),
  coalesceMs: fc.constantFrom(0, 5),
  preVote: fc.boolean(),
  checkQuorum: fc.boolean(),
  noop: fc.boolean(),
  messageBytesMax: fc.constantFrom(1, 50, 1000),
  windowMessages: fc.constantFrom(1, 3),
  trailingEntries: fc.constantFrom(0, 3),
});

/** Runs a cluster with lost and repeated messages, slow disks, crashes, and snapshots in chunks. */
function record(seed: number, voters: number, config: Overrides): Recorder {
  const recorder = new Recorder();
  const options = { snapshotChunks: 2, core: recorder };
  const cluster = new Cluster(Array<Past>(voters).fill({ seed, config }), options);
  const draw = makeDice(seed);
  for (let turn = 0; turn < TURNS; turn++) {
    cluster.now += draw(5);
    for (let message = 0; message < 3; message++) network(cluster, draw);
    for (const server of cluster.servers) runServer(cluster, server, draw);
    for (const id of cluster.leaders()) if (draw(4) === 0) propose(cluster.server(id), draw);
  }
  return recorder;
}

/** One turn of a server: disk, timer and effects, sometimes a crash or a restart. */
function runServer(cluster: Cluster, server: Member, draw: Dice): void {
  if (!server.isUp) {
    if (draw(20) === 0) server.restart();
    return;
  }
  const dice = draw(100);
  if (dice === 0) {
    server.crash();
    return;
  }
  if (dice < 4) server.compact();
  else if (dice < 60) cluster.completeWrite(server);
  cluster.tick(server);
  if (draw(3) > 0) cluster.flush(server);
}

function network(cluster: Cluster, draw: Dice): void {
  const { wire } = cluster;
  const [message] = wire.splice(draw(Math.min(wire.length, 4) || 1), 1);
  if (message === undefined) return;
  const dice = draw(20);
  if (dice === 0) wire.push(message);
  if (dice !== 1) cluster.deliver(message);
}

function propose(leader: Member, draw: Dice): void {
  const commands = Array.from({ length: 1 + draw(3) }, () => Uint8Array.of(draw(200)));
  leader.step({ kind: "propose", commands });
}

const runs = fc.tuple(fc.integer({ min: 1, max: 1e9 }), fc.constantFrom(1, 3, 3, 5), configs);

function kindsIn({ calls }: Life): readonly string[] {
  return calls.flatMap((call) =>
    call.kind === "take"
      ? (call.effects?.events ?? []).map((event) => event.kind)
      : [call.input.kind],
  );
}

test("the same state and inputs give the same results, effects and state, from the start and from any copy", () => {
  const seen = new Set<string>();
  fc.assert(
    fc.property(runs, ([seed, voters, config]) => {
      for (const [raft, life] of record(seed, voters, config).lives) {
        replay(life.first, life.calls);
        assert.deepEqual(life.first, raft);
        for (const [at, copy] of life.copies) replay(copy, life.calls.slice(at));
        for (const kind of kindsIn(life)) seen.add(kind);
      }
    }),
    { seed: SEED, numRuns: 25 },
  );
  // Check that the runs covered elections, commits, truncation and snapshots.
  const wanted = ["became-leader", "committed", "truncated", "snapshot-installed", "compacted"];
  for (const kind of wanted) assert.ok(seen.has(kind), `no run had ${kind}`);
});

test("createRaft gives equal nodes for equal arguments, and other timeouts for another seed", () => {
  const { raft } = new Bench({ seed: 7 });
  assert.deepEqual(createRaft(raft.config, { ...NOTHING_RESTORED, random: 7 }, 0), raft);
  const other = createRaft(raft.config, { ...NOTHING_RESTORED, random: 8 }, 0);
  assert.notEqual(deadlineOf(other), deadlineOf(raft));
});

test("inputs and effects never change afterwards: they are frozen at once, and their bytes are compared", () => {
  let count = 0;
  fc.assert(
    fc.property(runs, ([seed, voters, config]) => {
      // The recorder freezes all inputs and effects, so a later change would throw in the step that
      // makes it.
      const { bytes } = record(seed, voters, config);
      for (const [data, first] of bytes) assert.equal(String(data), first);
      count += bytes.size;
    }),
    { seed: SEED, numRuns: 15 },
  );
  assert.ok(count > 500, `only ${count} payloads and chunks were seen`);
});

test("empty effects stay empty when later steps add new ones", () => {
  const { raft } = new Bench();
  const empty = takeEffects(raft);
  freezeDeep(empty, new Map());
  step(raft, { kind: "tick" }, deadlineOf(raft));
  const first = takeEffects(raft);
  assert.ok(first.events.length > 0);
  assert.deepEqual(empty, { ...first, send: [], write: undefined, events: [] });
});

test("the recorder's checks work: a copy that differs is found", () => {
  const options = { electionTimeoutMs: 60, electionTimeoutMaxMs: 120, heartbeatMs: 10 };
  const lives = [3, 4, 5].flatMap((seed) => [...record(seed, 3, options).lives.values()]);
  // The random state matters only for nodes that started an election.
  const differing = lives.filter((life) => {
    const other = cloneRaft(life.first);
    other.random++;
    try {
      replay(other, life.calls);
      return false;
    } catch (error) {
      assert.ok(error instanceof assert.AssertionError || error instanceof InvariantError);
      return true;
    }
  });
  assert.ok(differing.length > 0, `none of ${lives.length} lives`);
});
