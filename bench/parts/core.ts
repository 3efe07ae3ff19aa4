/**
 * Measures the core without disk and network: three nodes in one thread, in committed entries per
 * second of processor time.
 */

import {
  createRaft,
  deadlineOf,
  type Effects,
  type Input,
  type Message,
  makeConfig,
  membersOf,
  NOTHING_RESTORED,
  type Raft,
  step,
  takeEffects,
} from "@holdfast/raft";
import { processorMs } from "../harness/processor-time.ts";
import { handOver, type Row } from "../harness/report.ts";
import { median } from "../harness/statistics.ts";

const ROUNDS = 7;
const ROUND_MS = 250;
const ENTRY_BYTES = 128;
/** Between two looks at the clock, which take as long as hundreds of steps on some machines. */
const TURNS = 1000;
/** Entries between snapshots, so that logs stay as short as in production. */
const COMPACT_EVERY = 1 << 16;
/** Targets for one core of a common server, in committed entries per second, by batch size. */
const TARGETS: ReadonlyMap<number, number> = new Map([
  [1, 500_000],
  [64, 4_000_000],
]);
const BATCHES = [1, 8, 64, 512];

/** A node with an inbox. Its writes are durable before the next turn. */
class Member {
  readonly raft: Raft;
  inbox: Input[] = [];

  constructor(id: number) {
    const config = makeConfig({ id, members: membersOf([1, 2, 3]), trailingEntries: 1000 });
    this.raft = createRaft(config, { ...NOTHING_RESTORED, random: id }, 0);
  }
}

class Cluster {
  readonly members: readonly Member[] = [new Member(1), new Member(2), new Member(3)];
  readonly leader: Member;
  now = 0;
  steps = 0;
  #compactAt = COMPACT_EVERY;

  constructor() {
    const [first] = this.members;
    if (first === undefined) throw new Error("The cluster has no members");
    this.leader = first;
    this.now = deadlineOf(first.raft);
    first.inbox.push({ kind: "tick" });
    for (let turn = 0; turn < 20; turn++) this.turn();
    if (first.raft.role.kind !== "leader") throw new Error("No leader was elected");
  }

  /** Each node steps its inbox and takes its effects once. Messages arrive in the next turn. */
  turn(ms = 0.01): void {
    this.now += ms;
    for (const member of this.members) {
      const { inbox } = member;
      member.inbox = [];
      for (const input of inbox) this.#step(member, input);
      if (deadlineOf(member.raft) <= this.now) this.#step(member, { kind: "tick" });
    }
    for (const member of this.members) this.#perform(member, takeEffects(member.raft));
    if (this.leader.raft.applied >= this.#compactAt) this.#compact();
  }

  #step(member: Member, input: Input): void {
    this.steps++;
    const result = step(member.raft, input, this.now);
    if (!result.ok) throw new Error(`${input.kind}: ${result.detail}`);
  }

  #perform(member: Member, effects: Effects): void {
    this.#send(effects.send);
    const { write, apply } = effects;
    if (write !== undefined) {
      this.#send(write.thenSend);
      member.inbox.push({ kind: "persisted", seq: write.seq });
    }
    const last = apply[apply.length - 1];
    if (last !== undefined) member.inbox.push({ kind: "applied", index: last.index });
  }

  #send(messages: readonly Message[]): void {
    for (const message of messages) {
      this.members[message.to - 1]?.inbox.push({ kind: "received", message });
    }
  }

  #compact(): void {
    this.#compactAt += COMPACT_EVERY;
    for (const member of this.members) {
      member.inbox.push({ kind: "snapshot-taken", index: member.raft.applied });
    }
  }

  /** Delivers all messages, and checks that all nodes have applied all entries. */
  finish(): void {
    // Slow turns, because followers learn the last commit index only after `commitIndexDelayMs`.
    for (let turn = 0; turn < 20; turn++) this.turn(1);
    const { lastIndex } = this.leader.raft.log;
    for (const { raft } of this.members) {
      if (raft.applied !== lastIndex) throw new Error(`Applied ${raft.applied} of ${lastIndex}`);
    }
  }
}

interface Sample {
  readonly entriesPerSecond: number;
  readonly stepNs: number;
  readonly stepsPerEntry: number;
}

function measure(cluster: Cluster, propose: Input): Sample {
  const stepsBefore = cluster.steps;
  const commitBefore = cluster.leader.raft.commit;
  const startedMs = processorMs();
  let tookMs = 0;
  while (tookMs < ROUND_MS) {
    for (let turn = 0; turn < TURNS; turn++) {
      cluster.leader.inbox.push(propose);
      cluster.turn();
    }
    tookMs = processorMs() - startedMs;
  }
  const steps = cluster.steps - stepsBefore;
  const entries = cluster.leader.raft.commit - commitBefore;
  return {
    entriesPerSecond: (entries * 1000) / tookMs,
    stepNs: (tookMs * 1e6) / steps,
    stepsPerEntry: steps / entries,
  };
}

/** Returns the medians of several rounds, after a warm-up. */
function run(batch: number): Sample {
  const cluster = new Cluster();
  // The core never changes or copies data, so all commands can share one array.
  const data = new Uint8Array(ENTRY_BYTES).fill(7);
  const propose: Input = { kind: "propose", commands: Array.from({ length: batch }, () => data) };
  measure(cluster, propose);
  const samples = Array.from({ length: ROUNDS }, () => measure(cluster, propose));
  cluster.finish();
  return {
    entriesPerSecond: median(samples.map((sample) => sample.entriesPerSecond)),
    stepNs: median(samples.map((sample) => sample.stepNs)),
    stepsPerEntry: median(samples.map((sample) => sample.stepsPerEntry)),
  };
}

function line(batch: number, { entriesPerSecond, stepNs, stepsPerEntry }: Sample): string {
  const target = TARGETS.get(batch);
  const cells = [
    String(batch).padStart(6),
    Math.round(entriesPerSecond).toLocaleString("en").padStart(14),
    stepNs.toFixed(0).padStart(9),
    stepsPerEntry.toFixed(2).padStart(13),
    (target?.toLocaleString("en") ?? "").padStart(12),
  ];
  if (target !== undefined) cells.push(entriesPerSecond >= target ? "  reached" : "  missed");
  return cells.join("");
}

console.log(
  `node ${process.version}, 3 nodes in one thread, ${ENTRY_BYTES}-byte entries, median of ${ROUNDS} rounds`,
);
console.log([" batch", "     entries/s", "  ns/step", "  steps/entry", "    target/s"].join(""));
const rows: Row[] = [];
for (const batch of BATCHES) {
  const sample = run(batch);
  console.log(line(batch, sample));
  rows.push({ batch, ...sample });
}
handOver(rows);
