/**
 * Measures the simulator: whole runs with all checks, in events and simulated seconds per second of
 * processor time, compared with a scheduler whose events do nothing.
 */

import type { Plan } from "@holdfast/sim";
import { runPlan } from "@holdfast/sim";
import { hostPump, Scheduler, TimedEvent } from "@holdfast/virtual";
import { processorMs } from "../harness/processor-time.ts";
import { grouped, handOver, printTable, type Row } from "../harness/report.ts";
import { type Case, cases } from "./sim-plans.ts";

/** Targets for a loaded cluster of five on one core: events and simulated seconds per second. */
const EVENTS_TARGET = 200_000;
const SPEED_TARGET = 100;
/** Minimum processor time for each case. */
const CASE_MS = 1000;
const BARE_EVENTS = 300_000;
/** Pending events in the bare scheduler, about as many as in a run. */
const BARE_WAITING = 50;

interface Sums {
  events: number;
  simulatedMs: number;
  operations: number;
  tookMs: number;
}

async function runAll(plans: readonly Plan[], sums: Sums): Promise<void> {
  const startedMs = processorMs();
  for (const plan of plans) {
    const { figures, failure } = await runPlan(plan, { pump: hostPump });
    if (failure !== undefined) throw new Error(`Seed ${plan.seed} fails: ${failure.message}`);
    sums.events += figures.events;
    sums.simulatedMs += figures.simulatedMs;
    sums.operations += figures.operations.ok;
  }
  sums.tookMs += processorMs() - startedMs;
}

async function measure(plans: readonly Plan[]): Promise<Sums> {
  const sums: Sums = { events: 0, simulatedMs: 0, operations: 0, tookMs: 0 };
  while (sums.tookMs < CASE_MS) await runAll(plans, sums);
  return sums;
}

/** Schedules itself again after one promise job. */
class RepeatingEvent extends TimedEvent {
  readonly #scheduler: Scheduler;
  readonly #delayMs: number;

  constructor(scheduler: Scheduler, delayMs: number) {
    super();
    this.#scheduler = scheduler;
    this.#delayMs = delayMs;
  }

  override run(): void {
    void this.#again();
  }

  async #again(): Promise<void> {
    await undefined;
    this.#scheduler.schedule(this, this.#delayMs);
  }
}

/** Returns the events per second of a scheduler whose events do nothing. */
async function bare(): Promise<number> {
  const scheduler = new Scheduler({ eventsMax: 2 * BARE_EVENTS });
  const startedMs = processorMs();
  const main = new Promise<void>((resolve) => {
    scheduler.after(BARE_EVENTS / BARE_WAITING, resolve);
  });
  for (let at = 0; at < BARE_WAITING; at++)
    scheduler.schedule(new RepeatingEvent(scheduler, 1), at / 64);
  await scheduler.run(() => main, hostPump);
  return (scheduler.ran * 1000) / (processorMs() - startedMs);
}

function verdict(isTarget: boolean, events: number, speed: number): string {
  if (!isTarget) return "";
  return events >= EVENTS_TARGET && speed >= SPEED_TARGET ? "reached" : "missed";
}

async function rowOf({ name, plans, isTarget }: Case): Promise<Row> {
  const bareBefore = await bare();
  const { events, simulatedMs, operations, tookMs } = await measure(plans);
  const bareEvents = (bareBefore + (await bare())) / 2;
  const eventsPerSecond = (events * 1000) / tookMs;
  const simulatedPerSecond = simulatedMs / tookMs;
  return {
    name,
    operationsPerSimulatedSecond: (operations * 1000) / simulatedMs,
    eventsPerSimulatedSecond: (events * 1000) / simulatedMs,
    usPerEvent: (tookMs * 1000) / events,
    eventsPerSecond,
    simulatedPerSecond,
    bareEventsPerSecond: bareEvents,
    toBare: eventsPerSecond / bareEvents,
    target: verdict(isTarget, eventsPerSecond, simulatedPerSecond),
  };
}

function fixed(value: string | number | undefined, digits: number): string {
  return Number(value).toFixed(digits);
}

function lineOf(row: Row): readonly string[] {
  return [
    String(row["name"]),
    fixed(row["operationsPerSimulatedSecond"], 0),
    grouped(Number(row["eventsPerSimulatedSecond"])),
    fixed(row["usPerEvent"], 2),
    grouped(Number(row["eventsPerSecond"])),
    fixed(row["simulatedPerSecond"], 0),
    fixed(row["toBare"], 3),
    String(row["target"]),
  ];
}

const HEAD = [
  "runs",
  "ops/sim s",
  "events/sim s",
  "µs/event",
  "events/s",
  "sim s/s",
  "to bare",
  "",
];

const all = cases();
// Warm up.
for (const { plans } of all) await measure(plans.slice(0, 2));
const rows: Row[] = [];
for (const one of all) rows.push(await rowOf(one));
console.log(
  `sim: per second of processor time on one core; targets for 5 nodes and 130/s: ` +
    `${grouped(EVENTS_TARGET)} events/s and ${SPEED_TARGET} simulated seconds`,
);
printTable(
  HEAD,
  rows.map((row) => lineOf(row)),
);
const bares = rows.map((row) => Number(row["bareEventsPerSecond"]));
console.log(
  `bare: a scheduler whose events do nothing, measured before and after each row; ` +
    `${grouped(Math.min(...bares))} to ${grouped(Math.max(...bares))} events/s`,
);
handOver(rows);
