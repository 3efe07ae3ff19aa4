/**
 * A recorded cluster: the trace has all events in order, with their causes and without payloads.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { narrate, type RaftConfig, type RaftEvent } from "@holdfast/raft";
import { joinProbes, type Packet, type Probe } from "@holdfast/replica";
import {
  encodeTraceLine,
  narrateTrace,
  readTrace,
  type TraceEvent,
  type TraceHeader,
  type TraceKind,
  TraceRecorder,
  traceProbe,
  WORLD,
} from "@holdfast/trace";
import { type Cluster, inCluster } from "./cluster.ts";
import { bytes } from "./journal.ts";

const HEADER: TraceHeader = {
  format: "holdfast-trace",
  version: 1,
  kind: "sim",
  nodes: [1, 2, 3],
  unit: "ms",
};

interface Recording {
  readonly events: readonly TraceEvent[];
  readonly observed: readonly (readonly RaftEvent[])[];
}

interface RecordingOptions {
  readonly timers?: boolean;
  readonly config?: Partial<RaftConfig>;
  readonly observe?: (id: number, event: RaftEvent) => void;
}

/** Records everything that three nodes do in `scene`. */
async function recorded(
  scene: (cluster: Cluster, recorder: TraceRecorder) => Promise<void>,
  { timers = false, config = {}, observe }: RecordingOptions = {},
): Promise<Recording> {
  const events: TraceEvent[] = [];
  let now = (): number => 0;
  const recorder = new TraceRecorder(
    (event) => events.push(event),
    () => now(),
  );
  const lives = [0, 0, 0, 0];
  let observed: readonly (readonly RaftEvent[])[] = [];
  await inCluster(
    {
      config: { trailingEntries: 0, ...config },
      ...(observe === undefined ? {} : { observe }),
      trace: (node) => {
        const life = (lives[node] ?? 0) + 1;
        lives[node] = life;
        return traceProbe(recorder, { node, life }, { timers });
      },
    },
    async (cluster) => {
      now = () => cluster.clock.now();
      await scene(cluster, recorder);
      observed = cluster.members.map((member) => [...member.events]);
      await cluster.closeAll();
    },
  );
  return { events, observed };
}

async function failover(cluster: Cluster): Promise<void> {
  await cluster.startAll();
  const leader = await cluster.leader();
  const follower = await cluster.follower();
  await cluster.replica(follower).propose(bytes("very secret"));
  cluster.crash(follower);
  for (const line of ["b", "c", "d"]) await cluster.replica(leader).propose(bytes(line));
  await cluster.replica(leader).snapshot();
  await cluster.start(follower);
  await cluster.agreed();
  cluster.crash(leader);
  await cluster.replica(await cluster.leader()).propose(bytes("e"));
  await cluster.start(leader);
  await cluster.agreed();
}

function ofKind<K extends TraceKind>(
  events: readonly TraceEvent[],
  kind: K,
): (TraceEvent & { readonly kind: K })[] {
  return events.filter((event): event is TraceEvent & { readonly kind: K } => event.kind === kind);
}

test("traceProbe: a recording is read back unchanged", async () => {
  const { events } = await recorded(failover, { timers: true });

  const lines = [HEADER, ...events].map((one) => encodeTraceLine(one));

  assert.deepEqual(readTrace(lines), [{ header: HEADER, events, isCut: false }]);
  assert(events.length > 300, `${events.length} events`);
  const kinds = new Set(events.map(({ kind }) => kind));
  const expected: readonly TraceKind[] = [
    "applied",
    "appended",
    "became-leader",
    "closed",
    "committed",
    "compacted",
    "input",
    "opened",
    "received",
    "restored",
    "sent",
    "snapshot-installed",
    "snapshot-taken",
    "timer-set",
    "voted",
    "write-begun",
    "write-durable",
  ];
  for (const kind of expected) assert(kinds.has(kind), `no ${kind}`);
});

test("traceProbe: payloads are left out, their sizes and checksums are recorded", async () => {
  const { events } = await recorded(failover);

  const text = events.map((one) => encodeTraceLine(one)).join("\n");

  assert.doesNotMatch(text, /secret|"data"|"command":/);
  // The follower opens a session first. The command then has its session and number.
  const [, ...others] = ofKind(events, "applied").filter(({ entry }) => entry === "service");
  const first = others.find(({ bytes }) => bytes > "very secret".length);
  assert(first !== undefined && first.bytes < "very secret".length + 8);
  const hashes = ofKind(events, "applied").filter(({ index }) => index === first.index);
  assert.equal(new Set(hashes.map(({ hash }) => hash)).size, 1);
  assert(hashes.length >= 2, "on several members");
});

test("traceProbe: all events of the core are recorded, in the same words and order", async () => {
  const { events, observed } = await recorded(failover);

  for (const [at, core] of observed.entries()) {
    const traced = events
      .filter((event) => event.node === at + 1)
      .map((event) => narrateTrace(event));
    let from = 0;
    for (const event of core) {
      const found = traced.findIndex(
        (line, i) => i >= from && line.endsWith(`: ${narrate(event)}`),
      );
      assert(found >= 0, `member ${at + 1}: ${narrate(event)} is missing after line ${from}`);
      from = found + 1;
    }
    assert(core.length > 10);
  }
});

test("traceProbe: when an application proposes in its observer, each event is still recorded once, in order", async () => {
  let replicas: Cluster | undefined;
  let leader = 0;
  let proposed = 0;
  let last = 0;
  const observe = (id: number, event: RaftEvent): void => {
    const now = replicas?.clock.now() ?? 0;
    // Each proposal causes another event. Without a pause this would never end.
    if (id !== leader || now < last + 1) return;
    if (replicas?.member(id).replica?.append(bytes(`at ${event.kind}`)).ok === true) {
      proposed++;
      last = now;
    }
  };
  const scene = async (cluster: Cluster): Promise<void> => {
    await cluster.startAll();
    leader = await cluster.leader();
    replicas = cluster;
    const follower = await cluster.follower();
    await cluster.replica(leader).propose(bytes("a"));
    // A leader notices when it sends that a follower needs a snapshot: at once, because the window
    // is full, or when it hears from the follower again.
    for (const silentForMs of [0, 200]) {
      cluster.crash(follower);
      for (const line of ["b", "c"]) await cluster.replica(leader).propose(bytes(line));
      await cluster.clock.sleep(silentForMs);
      await cluster.replica(leader).snapshot();
      await cluster.start(follower);
      await cluster.clock.sleep(200);
    }
    replicas = undefined;
    await cluster.agreed();
    await cluster.clock.sleep(200);
  };

  const { events, observed } = await recorded(scene, {
    config: { windowMessages: 1 },
    observe,
  });

  const core = observed[leader - 1] ?? [];
  const kinds = new Set<string>(core.map(({ kind }) => kind));
  const traced = events.filter(({ node, kind }) => node === leader && kinds.has(kind));
  assert.deepEqual(
    traced.map((event) => narrateTrace(event).replace(/^.*?: /, "")),
    core.map((event) => narrate(event)),
  );
  assert(proposed > 10, `${proposed} proposals`);
  const beforeSnapshots = core.flatMap((event, at) =>
    event.kind === "peer-state" && event.flow === "snapshot" ? [core[at - 1]?.kind] : [],
  );
  assert.equal(beforeSnapshots.length, 2, "events that occur only when effects are taken");
  assert.equal(beforeSnapshots[0], "compacted", "after another event of the same turn");
});

test("traceProbe: the cause of an event is an earlier event of the same node, and the right one", async () => {
  const { events } = await recorded(failover);
  const byNo = new Map(events.map((event) => [event.no, event]));
  let last = 0;
  for (const { no, node, life, cause } of events) {
    assert(no > last);
    last = no;
    if (cause === undefined) continue;
    const why = byNo.get(cause);
    assert(why !== undefined && cause < no);
    assert.deepEqual([why.node, why.life], [node, life]);
  }
  const causeOf = (event: TraceEvent): TraceEvent | undefined => byNo.get(event.cause ?? 0);

  for (const event of ofKind(events, "write-durable")) {
    const begun = causeOf(event);
    assert(begun?.kind === "write-begun" && begun.write === event.write);
  }
  for (const event of ofKind(events, "applied")) {
    const committed = causeOf(event);
    assert(committed?.kind === "committed" && committed.index >= event.index);
  }
  for (const event of ofKind(events, "voted").filter(({ preVote }) => !preVote)) {
    const asked = causeOf(event);
    assert(asked?.kind === "received" && asked.message.kind === "vote-request");
    assert.equal(asked.message.from, event.candidate);
  }
  for (const event of ofKind(events, "became-pre-candidate")) {
    const timer = causeOf(event);
    assert(timer?.kind === "input" && timer.input === "tick");
  }
  const granted = ofKind(events, "sent").filter(
    ({ message }) => message.kind === "vote-response" && message.granted && !message.preVote,
  );
  assert(granted.length > 0);
  for (const event of granted) {
    // A vote is sent once it is on disk, so its causes lead through the write to the request.
    const heard = causeOf(event);
    assert(heard?.kind === "input" && heard.input === "persisted");
    const durable = causeOf(heard);
    assert(durable?.kind === "write-durable" && durable.hardState !== undefined);
  }
});

test("traceProbe: events have the node's role and term, and the number of its start", async () => {
  const { events } = await recorded(failover);

  const elected = ofKind(events, "became-leader");
  assert(elected.length >= 2);
  for (const event of elected) {
    assert(event.role === "leader");
    assert.equal(event.currentTerm, event.term);
  }
  const opened = ofKind(events, "opened");
  const [crashed] = opened.filter(({ life }) => life === 2);
  assert(crashed !== undefined && crashed.last.index > 0, "the second start finds a log");
  assert.deepEqual(opened.filter(({ life }) => life === 1).length, 3);
});

test("TraceRecorder: events from outside the nodes share the numbering and the clock, and packets have ids", async () => {
  const sent: number[] = [];
  const events: TraceEvent[] = [];
  const recorder = new TraceRecorder(
    (event) => events.push(event),
    () => 12.34567,
  );
  let next = 1;
  const probe = traceProbe(
    recorder,
    { node: 2, life: 5 },
    { packetIds: { sending: () => next++, receiving: () => 99 } },
  );
  const packet: Packet = {
    kind: "vote-response",
    from: 2,
    to: 1,
    term: 1,
    preVote: false,
    electionTerm: 1,
    granted: true,
    removedAt: 0,
  };
  probe.sending(packet);
  probe.sending(packet);
  probe.received({ ...packet, from: 1, to: 2 });
  const no = recorder.world({ node: 2, life: 5 }, { kind: "crashed", power: true });
  recorder.world(WORLD, { kind: "note", text: "over" }, no);

  for (const event of events) {
    if (event.kind === "sent" || event.kind === "received") sent.push(event.id ?? 0);
  }
  assert.deepEqual(sent, [1, 2, 99]);
  assert.equal(recorder.last, 5);
  assert.deepEqual(events.at(-1), {
    at: 12.346,
    no: 5,
    node: 0,
    life: 0,
    cause: no,
    kind: "note",
    text: "over",
  });
});

test("joinProbes: both probes get every call, in the given order", async () => {
  const calls: string[] = [];
  const named = (name: string): Probe => ({
    opened: () => calls.push(`${name} opened`),
    stepping: () => calls.push(`${name} stepping`),
    stepped: () => calls.push(`${name} stepped`),
    writing: () => calls.push(`${name} writing`),
    durable: () => calls.push(`${name} durable`),
    sending: () => calls.push(`${name} sending`),
    received: () => calls.push(`${name} received`),
    applied: () => calls.push(`${name} applied`),
    restored: () => calls.push(`${name} restored`),
    snapshotTaken: () => calls.push(`${name} snapshotTaken`),
    ended: () => calls.push(`${name} ended`),
  });

  await inCluster(
    { probe: () => joinProbes(named("a"), {}, named("b")), config: { trailingEntries: 0 } },
    failover,
  );

  const members = ["opened", "stepping", "stepped", "writing", "durable", "sending", "received"];
  for (const member of [...members, "applied", "restored", "snapshotTaken", "ended"]) {
    const at = calls.indexOf(`a ${member}`);
    assert(at >= 0, member);
    assert.equal(calls[at + 1], `b ${member}`);
  }
});
