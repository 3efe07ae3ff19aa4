/** Adds up the results of a campaign. */

import type { Failure, FaultKind, RunFigures } from "@holdfast/sim";
import { FeatureMatrix } from "./features.ts";
import type { RunResult } from "./job.ts";

export interface FailedSeed {
  readonly seed: number;
  readonly failure: Failure;
}

const SUMMED = [
  "events",
  "simulatedMs",
  "committed",
  "elections",
  "starts",
  "packets",
  "bytes",
  "syncs",
] as const;
const OUTCOMES = ["ok", "failed", "unknown"] as const;

/** Recovery times after the faults, in longest election timeouts. */
export type Recovery = NonNullable<RunFigures["recovery"]>;

export class Tally {
  /** Number of seeds that ran, including those that were killed. */
  seeds = 0;
  readonly failed: FailedSeed[] = [];
  readonly sums: Record<(typeof SUMMED)[number], number> = {
    events: 0,
    simulatedMs: 0,
    committed: 0,
    elections: 0,
    starts: 0,
    packets: 0,
    bytes: 0,
    syncs: 0,
  };
  readonly operations: Record<(typeof OUTCOMES)[number], number> = { ok: 0, failed: 0, unknown: 0 };
  /** Number of runs by cluster size. */
  readonly sizes: Map<number, number> = new Map();
  /** Simulated time of the shortest finished run, in ms. */
  shortestMs: number = Number.POSITIVE_INFINITY;
  readonly faults: Map<FaultKind, number> = new Map();
  readonly marks: Set<string> = new Set();
  /** How often each check has looked at something. */
  readonly checked: Map<string, number> = new Map();
  /** How often each exemption has excused its check. */
  readonly exempted: Map<string, number> = new Map();
  readonly features: FeatureMatrix = new FeatureMatrix();
  readonly recoveries: Recovery[] = [];
  /** The run that took the most real time. */
  slowest: { readonly seed: number; readonly wallMs: number } | undefined;

  add(seed: number, { failure, outcome, wallMs }: RunResult): void {
    this.seeds++;
    if (failure !== undefined) this.failed.push({ seed, failure });
    if (wallMs > (this.slowest?.wallMs ?? 0)) this.slowest = { seed, wallMs };
    if (outcome === undefined) return;
    for (const mark of outcome.marks) this.marks.add(mark);
    for (const [check, count] of Object.entries(outcome.checked ?? {})) {
      this.checked.set(check, (this.checked.get(check) ?? 0) + count);
    }
    for (const [name, count] of Object.entries(outcome.exempted ?? {})) {
      this.exempted.set(name, (this.exempted.get(name) ?? 0) + count);
    }
    this.features.add(outcome.features ?? []);
    this.#addFigures(outcome.figures);
  }

  #addFigures(figures: RunFigures): void {
    for (const field of SUMMED) this.sums[field] += figures[field];
    for (const field of OUTCOMES) this.operations[field] += figures.operations[field];
    for (const [kind, count] of Object.entries(figures.faults) as [FaultKind, number][]) {
      this.faults.set(kind, (this.faults.get(kind) ?? 0) + count);
    }
    this.sizes.set(figures.nodes, (this.sizes.get(figures.nodes) ?? 0) + 1);
    this.shortestMs = Math.min(this.shortestMs, figures.simulatedMs);
    if (figures.recovery !== undefined) this.recoveries.push(figures.recovery);
  }

  get faultCount(): number {
    let sum = 0;
    for (const count of this.faults.values()) sum += count;
    return sum;
  }
}

/** The quantile of sorted values at `share`, 0 to 1. NaN if there are no values. */
export function quantile(values: readonly number[], share: number): number {
  const at = Math.min(Math.ceil(values.length * share), values.length) - 1;
  return values[Math.max(at, 0)] ?? Number.NaN;
}
