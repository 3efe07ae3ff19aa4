/** Asks V8 which lines this thread has run. */

import type { Profiler } from "node:inspector";
import { Session } from "node:inspector/promises";
import { COVERED, codeLinesIn, type ReachedLines, sourcesOf } from "./code-lines.ts";

/**
 * Call it before the product is imported, because V8 adds its counters when it compiles a function.
 * The returned function reports each line once, after the line has first run.
 */
export async function recordCoverage(): Promise<() => Promise<ReachedLines>> {
  const session = new Session();
  session.connect();
  await session.post("Profiler.enable");
  await session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: true });
  const folders = COVERED.map(sourcesOf);
  const unreached = new Map<string, Set<number>>();
  return async () => {
    const { result } = await session.post("Profiler.takePreciseCoverage");
    const reached: Record<string, readonly number[]> = {};
    for (const { url, functions } of result) {
      if (!folders.some((folder) => url.startsWith(folder))) continue;
      const left = unreached.get(url) ?? new Set(codeLinesIn(url));
      const ranges = functions.flatMap((one) => one.ranges);
      const lines = [...left].filter((offset) => hasRun(offset, ranges));
      for (const offset of lines) left.delete(offset);
      unreached.set(url, left);
      if (lines.length > 0) reached[url] = lines;
    }
    return reached;
  };
}

/** V8 lists a range before the ranges inside it, and the innermost one has the count. */
function hasRun(offset: number, ranges: readonly Profiler.CoverageRange[]): boolean {
  const range = ranges.findLast((one) => one.startOffset <= offset && offset < one.endOffset);
  return range !== undefined && range.count > 0;
}
