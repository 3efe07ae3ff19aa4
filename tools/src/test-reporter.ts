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
  readonly slowest: readonly { readonly file: string; readonly ms: number }[];
}

const SLOWEST = 12;

interface Tally {
  passed: number;
  failed: number;
  readonly skips: string[];
  readonly emptyFiles: string[];
  readonly testedFiles: Set<string>;
  readonly times: { file: string; ms: number }[];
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
    testedFiles: new Set(),
    times: [],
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
  times.sort((a, b) => b.ms - a.ms);
  const slowest = times.slice(0, SLOWEST);
  const result: TestCounts = { ...counts, testedFiles: [...testedFiles], slowest };
  yield JSON.stringify(result);
}

function count(tally: Tally, event: TestEnd): void {
  const { data } = event;
  const file = data.file ?? "";
  const skip = skipReason(event);
  // Node reports a file without tests, and the end of any other file, as a test named after it.
  const isFile = data.nesting === 0 && path.basename(data.name) === path.basename(file);
  if (!isFile) tally.testedFiles.add(file);
  if (event.type === "test:complete") {
    if (isFile) tally.times.push({ file, ms: data.details.duration_ms });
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
