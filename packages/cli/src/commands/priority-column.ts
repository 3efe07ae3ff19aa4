/** Tables of members show priorities only in a cluster that uses them. */

import { PRIORITY_DEFAULT } from "@holdfast/node";
import { table } from "../program/output.ts";

/** The last of `header` is the title of that column. A row that is cut short stays so. */
export function withPriorities(
  header: readonly string[],
  rows: readonly (readonly string[])[],
  priorities: readonly (number | undefined)[],
): string {
  const others = header.slice(0, -1);
  if (priorities.every((one = PRIORITY_DEFAULT) => one === PRIORITY_DEFAULT)) {
    return table(others, rows);
  }
  return table(
    header,
    rows.map((row, at) =>
      row.length < others.length ? row : [...row, `${priorities[at] ?? "-"}`],
    ),
  );
}
