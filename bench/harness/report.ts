/** Reports results: a table for the terminal, and rows for `--json`. */

import { availableParallelism, cpus, loadavg } from "node:os";

export type Row = Readonly<Record<string, string | number>>;

/** The results that a benchmark sends to `npm run bench`. */
export interface Findings {
  readonly kind: "findings";
  readonly rows: readonly Row[];
}

export function isFindings(value: unknown): value is Findings {
  return (
    typeof value === "object" && value !== null && "kind" in value && value.kind === "findings"
  );
}

/** Prints a table. The first column is aligned left, the others right. */
export function printTable(head: readonly string[], lines: readonly (readonly string[])[]): void {
  const widths = head.map((title, column) =>
    Math.max(title.length, ...lines.map((line) => line[column]?.length ?? 0)),
  );
  for (const line of [head, ...lines]) {
    const cells = line.map((cell, column) => {
      const width = widths[column] ?? 0;
      return column === 0 ? cell.padEnd(width) : cell.padStart(width);
    });
    console.log(cells.join("   ").trimEnd());
  }
}

/** Prints a column of figures for each server, and the ratio of the first to each other one. */
export function printComparison(
  title: string,
  servers: readonly string[],
  lines: readonly (readonly [title: string, figures: readonly number[]])[],
): void {
  const cellOf = (figure: number): string => (figure < 100 ? figure.toFixed(2) : grouped(figure));
  console.log("");
  printTable(
    [title, ...servers, ...servers.slice(1).map((name) => `ratio to ${name}`)],
    lines.map(([name, [ours = 0, ...theirs]]) => [
      name,
      ...[ours, ...theirs, ...theirs.map((figure) => ours / figure)].map(cellOf),
    ]),
  );
}

/** Sends the results to `npm run bench`, if that started this process. */
export function handOver(rows: readonly Row[]): void {
  const findings: Findings = { kind: "findings", rows };
  process.send?.(findings);
}

/** Describes the machine and its load. Results of different or busy machines can't be compared. */
export function machineLine(): string {
  const model = cpus()[0]?.model.trim() ?? "unknown processor";
  const load = (loadavg()[0] ?? 0).toFixed(1);
  const platform = `${process.platform} ${process.arch}, ${availableParallelism()} cores (${model})`;
  return `Node ${process.version}, ${platform}, load ${load}`;
}

export function perSecond(count: number, ms: number): number {
  return Math.round((count * 1000) / ms);
}

/** Such as `12,345`. */
export function grouped(value: number): string {
  return Math.round(value).toLocaleString("en");
}
