/** The table of a release, from the last result of each step. */

import type { Journal } from "./journal.ts";
import type { Row } from "./steps.ts";

export interface Standing {
  readonly cells: readonly string[];
  readonly isPassed: boolean;
  /** What has failed, and where to read about it. */
  readonly notes: readonly string[];
}

const HEAD = ["part", "passed", "failed", "minutes", "commit", "result"];

export function standingOf(row: Row, journal: Journal): Standing {
  const { name, unit, steps, demandsMarks, shortfall } = row;
  const results = steps.flatMap((step) => journal.of(step.name).slice(-1));
  const sum = (field: "passed" | "failed" | "seconds"): number =>
    results.reduce((total, result) => total + result[field], 0);
  const open = steps.length - results.length;
  const unreached = (open > 0 || !demandsMarks ? [] : (results[0]?.missed ?? [])).filter((mark) =>
    results.every(({ missed }) => missed?.includes(mark)),
  );
  const failed = sum("failed") + unreached.length;
  // A failure that went away without a new commit has not been fixed, so it stays in sight.
  const failures = results.flatMap(({ step, commit }) =>
    journal.of(step).filter((result) => result.commit === commit && result.failed > 0),
  );
  const isPassed = failed === 0 && open === 0 && sum("passed") > 0;
  let verdict = "FAILED";
  if (isPassed) verdict = failures.length > 0 ? "passed on a retry" : "passed";
  else if (failed === 0 && open > 0) verdict = `${open} of ${steps.length} steps not run`;
  if (shortfall !== undefined) verdict += `, with ${shortfall}`;
  const commits = [
    ...new Set(results.flatMap(({ earlier = [], commit }) => [...earlier, commit])),
  ].join(", ");
  const passed = `${sum("passed").toLocaleString("en-US")} ${unit}`;
  return {
    isPassed,
    cells: [name, passed, String(failed), (sum("seconds") / 60).toFixed(0), commits, verdict],
    notes: [
      ...failures.map(({ step, log }) => `Failed: ${step}\n  ${log}`),
      ...unreached.map((mark) => `Never reached in ${name}: ${mark}`),
    ],
  };
}

/** The table is Markdown, and comes after the notes. */
export function tableOf(standings: readonly Standing[]): string {
  const lines = [HEAD, HEAD.map(() => "---"), ...standings.map(({ cells }) => cells)];
  const widths = HEAD.map((_, at) => Math.max(...lines.map((cells) => cells[at]?.length ?? 0)));
  const padded = lines.map((cells) => cells.map((cell, at) => cell.padEnd(widths[at] ?? 0)));
  const notes = standings.flatMap((standing) => standing.notes);
  return [...notes, "", ...padded.map((cells) => `| ${cells.join(" | ")} |`)].join("\n");
}
