/** A reporter for Node's test runner that writes the counts of a run as one JSON object. */

import path from "node:path";
import type { TestEvent } from "node:test/reporters";

export interface TestCounts {
  readonly passed: number;
  readonly failed: number;
  /** The reason of each test or suite that was skipped, or its name if it gave none. */
  readonly skips: readonly string[];
  /** Programs that ran without any test in them. */
  readonly emptyFiles: readonly string[];
  /** The files that the tests which ran are in. */
  readonly testedFiles: readonly string[];
  /** The programs of the processes that took longest. */
  readonly slowest: readonly FileTime[];
  /** The files whose tests took longest, whether or not they shared a process. */
  readonly slowestFiles: readonly FileTime[];
}

export interface FileTime {
  readonly file: string;
  readonly ms: number;
}

const SLOWEST = { processes: 10, files: 30 };

interface Tally {
  passed: number;
  failed: number;
  readonly skips: string[];
  readonly emptyFiles: string[];
  /** Milliseconds by test file, and by the program of a process. */
  readonly testedFiles: Map<string, number>;
  readonly times: Map<string, number>;
}

type TestEnd = Extract<TestEvent, { type: "test:pass" | "test:fail" | "test:complete" }>;

export default async function* reportCounts(
  source: AsyncIterable<TestEvent>,
): AsyncGenerator<string> {
  const tally: Tally = {
    passed: 0,
    failed: 0,
    skips: [],
    emptyFiles: [],
    testedFiles: new Map(),
    times: new Map(),
  };
  for await (const event of source) {
    switch (event.type) {
      case "test:pass":
      case "test:fail":
      case "test:complete":
        count(tally, event);
        break;
      default:
    }
  }
  const { times, testedFiles, ...counts } = tally;
  const result: TestCounts = {
    ...counts,
    testedFiles: [...testedFiles.keys()],
    slowest: longest(times, SLOWEST.processes),
    slowestFiles: longest(testedFiles, SLOWEST.files),
  };
  yield JSON.stringify(result);
}

function count(tally: Tally, event: TestEnd): void {
  const { data } = event;
  const file = data.file ?? "";
  const skip = skipReason(event);
  // Node reports a file without tests, and the end of any other file, as a test named after it.
  const isFile = data.nesting === 0 && path.basename(data.name) === path.basename(file);
  if (event.type === "test:complete") {
    addTime(isFile ? tally.times : tally.testedFiles, event);
  } else if (skip !== undefined) {
    tally.skips.push(skip);
  } else if (data.details.type === "suite") {
    if (event.type === "test:fail" && isOwnFailure(event)) tally.failed += 1;
  } else if (event.type === "test:fail") {
    tally.failed += 1;
  } else if (isFile) {
    tally.emptyFiles.push(file);
  } else {
    tally.passed += 1;
  }
}

function addTime(times: Map<string, number>, { data }: TestEnd): void {
  const { file = "", nesting, details } = data;
  times.set(file, (times.get(file) ?? 0) + (nesting === 0 ? details.duration_ms : 0));
}

function longest(times: ReadonlyMap<string, number>, count: number): readonly FileTime[] {
  const all = Array.from(times, ([file, ms]) => ({ file, ms }));
  return all.sort((a, b) => b.ms - a.ms).slice(0, count);
}

function skipReason({ type, data }: TestEnd): string | undefined {
  const mark = data.skip ?? data.todo;
  if (type !== "test:pass" || mark === undefined) return undefined;
  return typeof mark === "string" ? mark : data.name;
}

/**
 * True if the suite itself failed, in its body or a hook, and not just a test in it. Some versions
 * of Node exit with 0 after that, so it must be counted.
 */
function isOwnFailure(event: Extract<TestEvent, { type: "test:fail" }>): boolean {
  const { error } = event.data.details;
  return !("failureType" in error) || error.failureType !== "subtestsFailed";
}
