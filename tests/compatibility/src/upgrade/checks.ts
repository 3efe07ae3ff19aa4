/** What must hold after a rolling upgrade. Each check returns what is wrong, in sentences. */

import type { Contents, Record, Writes } from "./program/records.ts";

/** Acknowledged writes took effect once, with the value that their callers saw. None twice. */
export function checkWrites(records: readonly Record[], writes: Writes): readonly string[] {
  const stored = new Map(writes);
  const faults = writes.flatMap(([id, { times }]) =>
    times > 1 ? [`Write ${id} took effect ${times} times`] : [],
  );
  for (const { id, value } of only(records, "acknowledged")) {
    const found = stored.get(id)?.value;
    if (found === undefined) faults.push(`Write ${id} was acknowledged, and is lost`);
    else if (found !== value) faults.push(`Write ${id} returned ${value}, but stored ${found}`);
  }
  for (const { id } of only(records, "not-done")) {
    if (stored.has(id)) faults.push(`Write ${id} was reported as not done, but took effect`);
  }
  return faults;
}

/** One holder at a time, each with a higher token. */
export function checkLock(records: readonly Record[]): readonly string[] {
  const holds = only(records, "held").sort((a, b) => a.fromMs - b.fromMs);
  const faults: string[] = [];
  const handovers = new Set<string>();
  for (const [at, hold] of holds.entries()) {
    const before = holds[at - 1];
    if (before === undefined) continue;
    handovers.add(`${before.release} ${hold.release}`);
    if (hold.fromMs < before.toMs) faults.push(`${before.by} and ${hold.by} both held the lock`);
    if (hold.token <= before.token) faults.push(`Token ${hold.token} came after ${before.token}`);
  }
  if (!isMutual(handovers)) faults.push("The lock didn't pass between the releases both ways");
  return faults;
}

/** No job starts after it was done. */
export function checkJobs(records: readonly Record[]): readonly string[] {
  const done = new Map<string, Record & { readonly atMs: number }>();
  const faults: string[] = [];
  for (const record of only(records, "job-done")) {
    const first = done.get(record.job);
    if (first === undefined) done.set(record.job, record);
    else faults.push(`${first.by} and ${record.by} both finished ${record.job}`);
  }
  for (const { job, by, atMs } of only(records, "job-started")) {
    if (atMs > (done.get(job)?.atMs ?? atMs)) faults.push(`${by} started ${job} after it was done`);
  }
  const skips = only(records, "job-skipped").map(
    ({ job, release }) => `${done.get(job)?.release} ${release}`,
  );
  if (!isMutual(new Set(skips))) faults.push("A release never saw a job that the other had done");
  return faults;
}

/** The runs of a schedule follow each other, and a due time repeats only as a later attempt. */
export function checkSchedules(records: readonly Record[]): readonly string[] {
  const runs = only(records, "ran").sort((a, b) => a.fromMs - b.fromMs);
  const faults: string[] = [];
  const handovers = new Set<string>();
  const lastRuns = new Map<string, (typeof runs)[number]>();
  for (const run of runs) {
    const { schedule, dueAt, by } = run;
    const before = lastRuns.get(schedule);
    lastRuns.set(schedule, run);
    if (before === undefined) continue;
    handovers.add(`${before.release} ${run.release}`);
    if (run.fromMs < before.toMs) faults.push(`${before.by} and ${by} both ran ${schedule}`);
    const isLater =
      dueAt > before.dueAt || (dueAt === before.dueAt && run.attempt > before.attempt);
    if (!isLater) faults.push(`${by} ran ${schedule} for ${dueAt}, after ${before.dueAt}`);
  }
  if (!isMutual(handovers)) faults.push("No schedule passed between the releases both ways");
  return faults;
}

/** The watched count only grows, so a lower answer is an older state. */
export function checkWatches(records: readonly Record[]): readonly string[] {
  return only(records, "watched")
    .filter(({ before, count }) => count < before)
    .map(({ by, before, count }) => `The watch of ${by} went back from ${before} to ${count}`);
}

/** Keys of both releases expire, and never early. */
export function checkExpiry(records: readonly Record[]): readonly string[] {
  const keys = only(records, "expired");
  const faults = keys
    .filter(({ afterMs, ttlMs }) => afterMs < ttlMs)
    .map(({ by, afterMs, ttlMs }) => `A key of ${by} lasted ${afterMs} of ${ttlMs} ms`);
  const hasBoth = new Set(keys.map(({ release }) => release)).size === 2;
  return hasBoth ? faults : [...faults, "The keys of a release have never expired"];
}

/** Each key has its last acknowledged value, or a later one. */
export function checkMap(records: readonly Record[], map: Contents["map"]): readonly string[] {
  const stored = new Map(map);
  return only(records, "map-set")
    .filter(({ key, value }) => (stored.get(key) ?? -1) < value)
    .map(({ key, value }) => `The map has lost the value ${value} of ${key}`);
}

/** The records of one kind. */
export function only<Kind extends Record["kind"]>(
  records: readonly Record[],
  kind: Kind,
): (Record & { readonly kind: Kind })[] {
  return records.filter((record): record is Record & { kind: Kind } => record.kind === kind);
}

function isMutual(pairs: ReadonlySet<string>): boolean {
  return pairs.has("old new") && pairs.has("new old");
}
