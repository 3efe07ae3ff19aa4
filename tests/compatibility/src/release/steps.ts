/** Runs the steps of a release side by side, each as a process of its own. */

import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { closeSync, existsSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Counts, Journal, Result } from "./journal.ts";

export interface Step {
  /** The command that repeats the step by hand. It also identifies the step in the journal. */
  readonly name: string;
  /** The arguments of Node. */
  readonly args: readonly string[];
  /** A file in which the step records its progress, and from which it resumes. */
  readonly progressFile?: string;
  /** Reads the counts after the step has ended. Default: the step counts as one. */
  readonly count?: (output: string) => Counts | Promise<Counts>;
}

/** A row of the table. */
export interface Row {
  /** Such as `seeds/library`. */
  readonly name: string;
  readonly unit: string;
  /**
   * Simulations run on all cores at a lower priority. Steps with real servers run beside them, one
   * at a time, because they install programs and have time limits. The soak mostly waits.
   */
  readonly lane: "simulated" | "real" | "soak";
  readonly steps: readonly Step[];
  /** Whether the row fails if all of its steps have missed the same mark. */
  readonly demandsMarks?: boolean;
  /** Says how the row falls short of what a release must pass, if it was given fewer seeds. */
  readonly shortfall?: string;
}

export interface Run {
  readonly journal: Journal;
  /** Gets the output of each step. */
  readonly dir: string;
  readonly commit: string;
  readonly workers: number;
  /** Whether a step that has passed on another commit is left out too. */
  readonly keepsPassed: boolean;
  /** Throws unless the checkout is still at `commit`. */
  readonly checkCommit: () => void;
  readonly print: (line: string) => void;
}

/** A step that takes longer hangs. */
const LIMIT_MS = 2 * 3_600_000;
/**
 * Ends the step's process group when descriptor 3 closes. So no step outlives the release, even if
 * that gets SIGKILL. Linux may share the cores by session, so the session gets the priority too.
 */
const TIED = `(trap "" TERM; read _ <&3; kill 0; sleep 10; kill -9 0) &
echo "$1" 2>/dev/null >/proc/self/autogroup
exec nice -n "$@" 3<&-`;

/** Runs the steps that have yet to pass. A step that fails doesn't stop the others. */
export async function runRows(rows: readonly Row[], run: Run): Promise<void> {
  const due = rows
    .flatMap((row) => row.steps.map((step, at) => ({ row, step, share: at / row.steps.length })))
    .filter(({ step }) => {
      const last = run.journal.of(step.name).at(-1);
      const isCurrent = last?.commit === run.commit && !last.earlier?.length;
      return last?.failed !== 0 || !(run.keepsPassed || isCurrent);
    })
    // All rows advance together, so that a row that is broken shows early.
    .sort((one, other) => one.share - other.share);
  run.print(`${due.length} steps to run on ${run.commit}, with their output in ${run.dir}`);
  let done = 0;
  const lanes = Object.entries({ soak: 1, real: 1, simulated: run.workers }).flatMap(
    ([lane, length]) => {
      const queue = due.filter(({ row }) => row.lane === lane).values();
      return Array.from({ length }, async () => {
        for (const { row, step } of queue) {
          const result = await runStep(row, step, run);
          run.checkCommit();
          run.journal.add(result);
          const { passed, failed, seconds, log } = result;
          const verdict = failed === 0 ? "" : `, ${failed} FAILED: ${log}`;
          run.print(
            `${++done}/${due.length} ${row.name}, ${seconds} s: ${passed} passed${verdict}`,
          );
        }
      });
    },
  );
  await Promise.all(lanes);
}

/**
 * Deletes the progress that a step has made on other commits, unless it is to be kept. Returns the
 * commits whose progress stays.
 */
function prepareProgress({ progressFile }: Step, { commit, keepsPassed }: Run): readonly string[] {
  if (progressFile === undefined) return [];
  const list = `${progressFile}.commits`;
  const commits = existsSync(list) ? readFileSync(list, "utf8").split(" ") : [];
  const others = commits.filter((one) => one !== commit);
  const kept = keepsPassed ? others : [];
  if (kept.length < others.length) rmSync(progressFile, { force: true });
  writeFileSync(list, [...kept, commit].join(" "));
  return kept;
}

async function runStep(row: Row, step: Step, run: Run): Promise<Result> {
  const { dir, commit } = run;
  const earlier = prepareProgress(step, run);
  const log = join(dir, `${row.name.replace("/", "-")}-${randomUUID().slice(0, 8)}.log`);
  const startedAt = performance.now();
  const out = openSync(log, "w");
  const niceness = row.lane === "simulated" ? "10" : "0";
  const child = spawn("sh", ["-c", TIED, "sh", niceness, process.execPath, ...step.args], {
    stdio: ["ignore", out, out, "pipe"],
    detached: true,
  });
  closeSync(out);
  const limit = setTimeout(() => child.kill("SIGKILL"), LIMIT_MS);
  const [code] = await once(child, "exit");
  clearTimeout(limit);
  child.stdio[3]?.destroy();
  const seconds = Math.round((performance.now() - startedAt) / 1000);
  let counts: Counts = { passed: Number(code === 0), failed: 0 };
  try {
    counts = (await step.count?.(readFileSync(log, "utf8"))) ?? counts;
  } catch {
    // The step has ended without its results.
    counts = { passed: 0, failed: 1 };
  }
  const failed = Math.max(counts.failed, Number(code !== 0));
  return { step: step.name, commit, earlier, seconds, log, ...counts, failed };
}
