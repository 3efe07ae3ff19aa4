/**
 * What idle watches of queries cost the commands of a member, and how prompt a lone watch is. The
 * loads take turns, and each figure is a ratio within one round, so a busy machine matters little.
 */

import { machine, open } from "holdfast";
import { handOver, printTable } from "../harness/report.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";
import { median } from "../harness/statistics.ts";

const WATCHES = 10_000;
const CALLERS = 64;
const ROUNDS = 7;
const LOAD_MS = 500;
const SILENT = { debug() {}, info() {}, warn() {}, error() {} };

const app = machine({
  state: () => ({ count: 0, rooms: new Map<number, string[]>() }),
  commands: { count: (state) => ++state.count },
  queries: {
    count: ({ count }) => count,
    room: ({ rooms }, id: number) => ({ id, guests: rooms.get(id) ?? [] }),
  },
});

const start = (dir: string) => open({ dir, machine: app, log: SILENT });
type Member = Awaited<ReturnType<typeof start>>;

/** Commands per ms, beside one idle watch for each of the inputs. */
async function throughput(member: Member, inputs: readonly number[]): Promise<number> {
  const stops: AbortController[] = [];
  const watches = inputs.map((id) => {
    const stop = new AbortController();
    stops.push(stop);
    return member.with({ signal: stop.signal }).watch.room(id)[Symbol.asyncIterator]();
  });
  await Promise.all(watches.map((one) => one.next()));
  const ended = Promise.all(watches.map((one) => one.next()));
  // The first run also collects the garbage of opening and closing the watches.
  await commandsPerMs(member);
  const rate = await commandsPerMs(member);
  for (const stop of stops) stop.abort(null);
  await ended;
  return rate;
}

async function commandsPerMs(member: Member): Promise<number> {
  const beganAt = performance.now();
  let done = 0;
  const call = async (): Promise<void> => {
    for (; performance.now() < beganAt + LOAD_MS; done++) await member.do.count();
  };
  await Promise.all(Array.from({ length: CALLERS }, call));
  return done / (performance.now() - beganAt);
}

/** The time from the call of a command until a watch shows it, over the time until its result. */
async function promptness(member: Member): Promise<number> {
  const watch = member.watch.count()[Symbol.asyncIterator]();
  await watch.next();
  const ratios: number[] = [];
  while (ratios.length < 100) {
    const beganAt = performance.now();
    const timed = (call: Promise<unknown>) => call.then(() => performance.now() - beganAt);
    const [shownMs, doneMs] = await Promise.all([timed(watch.next()), timed(member.do.count())]);
    ratios.push(shownMs / doneMs);
  }
  await watch.return?.();
  return median(ratios);
}

const [same, distinct, lone]: [number[], number[], number[]] = [[], [], []];
await inScratchDirectory(async (dir) => {
  const member = await start(dir);
  const ids = Array.from({ length: WATCHES }, (_, id) => id);
  for (let warmUps = 0; warmUps < 2; warmUps++) await throughput(member, ids.slice(0, 100));
  for (let round = 0; round < ROUNDS; round++) {
    const besideSame = await throughput(member, new Array<number>(WATCHES).fill(0));
    const alone = await throughput(member, []);
    same.push(besideSame / alone);
    distinct.push((await throughput(member, ids)) / alone);
    lone.push(await promptness(member));
  }
  await member.close();
});
const rows = Object.entries({
  "throughput beside 10,000 idle watches, same input": same,
  "throughput beside 10,000 idle watches, distinct inputs": distinct,
  "latency of a lone watch": lone,
}).map(([name, all]) => ({
  name,
  ratio: median(all),
  min: Math.min(...all),
  max: Math.max(...all),
}));
console.log("watches: ratios to commands alone (target for throughput: 0.7)");
printTable(
  ["figure", "median", "lowest", "highest"],
  rows.map(({ name, ratio, min, max }) => [
    name,
    ...[ratio, min, max].map((one) => one.toFixed(2)),
  ]),
);
handOver(rows);
