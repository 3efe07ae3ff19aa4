/** Plays the moves of a plan. Then all faults end, and the servers have to make progress. */

import type { Subject } from "../subject.ts";
import { Cluster, type PlayOptions } from "./cluster.ts";
import type { Move, Plan } from "./plan.ts";
import { type Failure, type Run, WORLD } from "./run.ts";
import { playScenario } from "./scenarios.ts";

/** This is twice as long as the course's tests wait for an agreement. */
const PROGRESS_MS = 20_000;
/** The course's tests also give a command this long before they start another. */
const RETRY_MS = 2000;

/** The same subject and plan always give the same run. What the subject throws passes through. */
export function play(subject: Subject, plan: Plan, options: PlayOptions = {}): Run {
  const cluster = new Cluster(subject, plan, options);
  if (plan.scenario !== undefined)
    return runOf(cluster, plan, playScenario(cluster, plan.scenario, subject.traits), options);
  const moves: Move[] = [];
  for (const { isRelative, ...move } of plan.moves) {
    if (cluster.isOver) break;
    const base = isRelative ? (cluster.judge.leaders.at(-1)?.on ?? 0) : 0;
    move.servers = move.servers.map((id) => (base + id) % plan.size);
    moves.push(move);
    makeMove(cluster, move);
  }
  endFaults(cluster);
  const awaitProgress = plan.part === "A" ? awaitLeader : awaitAgreement;
  const stall = awaitProgress(cluster, options.progressMs ?? PROGRESS_MS);
  return runOf(cluster, { ...plan, moves }, stall, options);
}

function runOf(
  cluster: Cluster,
  plan: Plan,
  stall: Failure | undefined,
  options: PlayOptions,
): Run {
  const { events, steps, isOver, lives } = cluster;
  const failure = isOver ? cluster.failure : stall;
  const needsStacks = options.isWatched && failure?.check === "No progress";
  const waiting = needsStacks ? lives.map(({ server }) => server.waiting()) : [];
  const otherwise = isOver ? "none" : "passed";
  const verdict = failure === undefined ? otherwise : "failed";
  return { plan, verdict, failure, events, steps, waiting };
}

function makeMove(cluster: Cluster, { kind, servers, waitMs, until }: Move): void {
  ACTIONS[kind](cluster, servers);
  cluster.note(WORLD, { kind: "moved" });
  const awaited = (): number => (until === undefined ? 0 : cluster.count(until));
  const before = awaited();
  cluster.wait(waitMs, () => awaited() > before);
  cluster.network.holds = undefined;
}

const ACTIONS: Record<Move["kind"], (cluster: Cluster, servers: readonly number[]) => void> = {
  partition,
  elect,
  timeout: (cluster, servers) => {
    for (const id of servers) cluster.timeOut(id);
  },
  restart: (cluster, servers) => {
    for (const id of servers) cluster.restart(id);
  },
  start: (cluster) => cluster.start(),
  burst: (cluster) => {
    for (let k = 0; k < 3; k++) cluster.start();
  },
  "hold-requests": ({ network }, servers) => {
    network.holds = ({ leg, to }) => leg === "request" && servers.includes(to);
  },
  "hold-replies": ({ network }, servers) => {
    network.holds = ({ leg, to }) => leg === "reply" && servers.includes(to);
  },
  release: ({ network }) => network.release("oldest-first"),
  reverse: ({ network }) => network.release("newest-first"),
  wait: () => undefined,
};

/** Records the smaller side, so that equal partitions look the same. */
function partition(cluster: Cluster, servers: readonly number[]): void {
  const ids = [...cluster.lives.keys()];
  const isMinority = new Set(servers).size < ids.length / 2;
  const side = ids.filter((id) => servers.includes(id) === isMinority);
  if (side.join() === cluster.network.side.join()) return;
  cluster.network.side = side;
  cluster.note(WORLD, { kind: "partition", side });
}

/** The first server gets two tries, because it may need one to learn the current term. */
function elect(cluster: Cluster, servers: readonly number[]): void {
  const { judge, plan } = cluster;
  const terms = judge.leaders.length;
  const roundTripMs = 10 + plan.jitterMs;
  partition(cluster, servers);
  for (const id of [...servers.slice(0, 1), ...servers]) {
    const pauses = cluster.count("pause");
    const hasWinner = (): boolean => judge.leaders.length > terms;
    cluster.timeOut(id);
    if (cluster.wait(roundTripMs, hasWinner)) return;
    if (cluster.count("pause") > pauses && cluster.wait(50, hasWinner)) return;
  }
}

function endFaults(cluster: Cluster): void {
  cluster.note(WORLD, { kind: "calm" });
  partition(cluster, []);
  cluster.endPauses();
  cluster.network.isCalm = true;
  cluster.network.release("oldest-first");
}

function awaitLeader(cluster: Cluster, limitMs: number): Failure | undefined {
  const { lives } = cluster;
  const hasLeader = (): boolean =>
    lives.some((life) => life.isLeader && lives.every(({ term }) => term === life.term));
  // The released messages have to arrive, even if there is a leader already.
  cluster.wait(100, () => false);
  if (cluster.wait(limitMs, hasLeader)) return undefined;
  return stallOf(limitMs, "there is no leader whose term all servers share");
}

function awaitAgreement(cluster: Cluster, limitMs: number): Failure | undefined {
  const { lives, judge } = cluster;
  const commands: string[] = [];
  const lagging = (): number[] => {
    const indexes = commands.flatMap((command) => judge.applicationOf(command)?.index ?? []);
    return [...lives.keys()].filter((id) => judge.appliedBy(id) < Math.min(...indexes));
  };
  const end = cluster.now + limitMs;
  while (cluster.now < end && !cluster.isOver) {
    cluster.wait(RETRY_MS, () => lives.some(({ isLeader }) => isLeader));
    const terms = judge.leaders.length;
    commands.push(...cluster.start());
    cluster.wait(RETRY_MS, () => lagging().length === 0 || judge.leaders.length > terms);
    if (lagging().length === 0) return undefined;
  }
  if (commands.length === 0) return stallOf(limitMs, "no server has become leader");
  const names = lagging().map((id) => `S${id}`);
  return stallOf(limitMs, `no new command is applied on ${names.join(", ")}`);
}

function stallOf(limitMs: number, lack: string): Failure {
  const text = `${limitMs / 1000} s after the last fault, ${lack}`;
  return { check: "No progress", text, witnesses: [] };
}
