/** What watches of queries promise: workers wake and don't spin, and idle watches cost little. */

import type { Program } from "../world/program.ts";
import type { ScriptedCluster } from "../world/scripted-cluster.ts";
import { disturb } from "./faults.ts";
import { callsOf, type Reports } from "./office.ts";

const JOBS = 4;
const CROWD = 100;
/** A few evaluations of such a query use up the time for tracking. */
const SLOW_MS = 30;

/** Each job arrives while the worker is busy with the one before, so the answer is always 1. */
export async function worker(cluster: ScriptedCluster, program: Program): Promise<void> {
  const { dice, judge } = cluster;
  const isSlow = dice.chance(40);
  const stop = new AbortController();
  const calls = callsOf(program);
  const queue = `${program.name} ${cluster.clock.now()} ${isSlow}`;
  const input = { queue, costMs: isSlow ? SLOW_MS : 0 };
  let done = 0;
  const takeJob = async (): Promise<void> => {
    // Commands that are sent together leave the member no turn between them.
    await Promise.all(Array.from({ length: dice.between(0, 5) }, () => calls.do.beat()));
    if (done === JOBS - 1) await calls.do.take(queue);
    else if (dice.chance(50)) await Promise.all([calls.do.take(queue), calls.do.add(queue)]);
    else await calls.do.take(queue).then(() => calls.do.add(queue));
    // A command that is sent again may be overtaken, so the job may have been taken too.
    if (++done < JOBS && (await calls.ask.pending(queue)) === 0) await calls.do.add(queue);
  };
  const work = async (): Promise<void> => {
    for await (const [pending] of callsOf(program, stop.signal).watch.report(input)) {
      if (pending === 0) continue;
      cluster.expect("watch: work that is done isn't shown", done < JOBS, queue);
      await takeJob();
      if (program.node === 0 && dice.chance(20))
        await cluster.inject(dice.pick(cluster.clients), "connection");
      await program.sleep(dice.spreadWhole(1, 1000));
    }
  };
  await calls.do.add(queue);
  judge.spawn(work());
  await cluster.until("watch: a busy worker wakes", () => done >= JOBS, queue);
  await program.sleep(1200);
  stop.abort();
}

/** One loop's commands leave its answer alone, and the other's change it and change it back. */
export async function restlessLoops(cluster: ScriptedCluster, program: Program): Promise<void> {
  const stop = new AbortController();
  const calls = callsOf(program);
  const queue = `restless ${program.name}`;
  const count = async (watched: string, body: () => Promise<unknown>): Promise<number> => {
    let answers = 0;
    for await (const _ of callsOf(program, stop.signal).watch.pending(watched)) {
      answers++;
      await body();
    }
    return answers;
  };
  program.after(1500, () => stop.abort());
  const [beating, undoing] = await Promise.all([
    count("empty", () => Promise.all([calls.do.beat(), calls.do.beat()])),
    count(queue, () => Promise.all([calls.do.add(queue), calls.do.take(queue)])),
  ]);
  // A client may move to the leader, which repeats an answer.
  const isQuiet = beating <= (program.node === 0 ? 2 : 1);
  cluster.expect("watch: a loop doesn't spin", isQuiet, `${beating} equal answers`);
  cluster.expect("watch: repeats back off", undoing <= 32, `${undoing} answers`);
}

/** The only watch of a member shows each change at once, although its query is slow. */
export async function loneWatch(cluster: ScriptedCluster, program: Program): Promise<void> {
  const calls = callsOf(program);
  let doneAt = Number.POSITIVE_INFINITY;
  for await (const [pending] of calls.watch.report({ queue: "lone", costMs: SLOW_MS })) {
    const lateMs = cluster.clock.now() - doneAt;
    cluster.expect("watch: a lone one is prompt", lateMs <= 2 * SLOW_MS, `${lateMs} ms late`);
    if (pending === 6) return;
    await calls.do.add("lone");
    doneAt = cluster.clock.now();
  }
}

/** Many watches are idle beside commands. Then the answer of some changes, across a fault. */
export async function crowd(
  cluster: ScriptedCluster,
  reports: Reports,
  program: Program,
  isShared: boolean,
): Promise<void> {
  const stop = program.platform.createController() as AbortController;
  const calls = callsOf(program);
  const queueOf = (nth: number): string => (isShared ? "crowd" : `crowd ${nth}`);
  const seen = Array.from({ length: CROWD }, (): number[] => []);
  const follow = async (answers: number[], nth: number): Promise<void> => {
    const input = { queue: queueOf(nth), costMs: 0.5 };
    for await (const answer of callsOf(program, stop.signal).watch.report(input)) {
      answers.push(...answer);
      answer.fill(99);
    }
  };
  cluster.judge.spawn(Promise.all(seen.map(follow)));
  await cluster.until("watch: each of many answers", () => seen.every(({ length }) => length > 0));
  const [{ count, ms }, beganAt, member] = [reports, cluster.clock.now(), program.client?.member];
  for (let beats = 0; beats < 20; beats++) await calls.do.beat();
  const [runs, usedMs] = [reports.count - count, reports.ms - ms];
  if (isShared) cluster.expect("watch: equal ones share an evaluation", runs <= 45, `${runs} runs`);
  // After a move of the client, the leader gives all first answers again.
  const allowedMs = 25 + (cluster.clock.now() - beganAt) / 10 + (member === undefined ? 0 : CROWD);
  cluster.expect("watch: idle ones get a share of the time", usedMs <= allowedMs, `${usedMs} ms`);
  const chosen = queueOf(cluster.dice.between(0, CROWD - 1));
  await Promise.all([disturb(cluster), calls.do.add(chosen)]);
  const wanted = seen.map((_, nth) => (queueOf(nth) === chosen ? [0, 1] : [0]));
  const hasAll = (): boolean => seen.flat().length >= wanted.flat().length;
  await cluster.until("watch: each of many answers", hasAll);
  cluster.expect("watch: each has its own answers", seen.join(" ") === wanted.join(" "), `${seen}`);
  stop.abort();
}
