/** Logs are compared by their runs of terms. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { LogPage } from "@holdfast/server";
import { isNewer, matchingEnd, termAt } from "../src/log-runs.ts";

/** A log from its terms, one for each entry. */
function log(first: number, ...terms: readonly number[]): LogPage {
  const runs = terms.flatMap((term, k) =>
    term === terms[k - 1] ? [] : [{ first: first + k, term, leader: term }],
  );
  const last = first + terms.length - 1;
  return { first, last, durable: last, bytes: 0, runs };
}

test("§5.3 logs are equal up to the last entry with the same index and term", () => {
  assert.equal(matchingEnd(log(1, 1, 1, 2, 2), log(1, 1, 1, 2, 2, 2)), 4);
  assert.equal(matchingEnd(log(1, 1, 1, 2, 2), log(1, 1, 1, 3, 3, 3)), 2);
  assert.equal(matchingEnd(log(1, 1, 2, 2, 2), log(1, 1, 1, 1, 3, 3)), 1);
  assert.equal(matchingEnd(log(1, 1, 1, 1, 1), log(1, 1, 1, 1, 3, 3)), 3);
});

test("entries in the reference's snapshot count as equal", () => {
  assert.equal(matchingEnd(log(1, 1, 1, 1), log(5, 2, 2)), 3);
});

test("§5.4.1 the last term decides which log is newer, then the length", () => {
  assert.ok(isNewer(log(1, 1, 2), log(1, 1, 1, 1)));
  assert.ok(isNewer(log(1, 1, 1, 1), log(1, 1, 1)));
  assert.ok(!isNewer(log(1, 1, 1), log(1, 1, 1)));
});

test("an entry has the term of its run", () => {
  const { runs } = log(3, 1, 1, 4);
  assert.deepEqual(
    [2, 3, 4, 5].map((index) => termAt(runs, index)),
    [0, 1, 1, 4],
  );
});
