/** What the log remembers of entries that are only on disk. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { EMPTY, type Entry } from "../src/entry.ts";
import { Log } from "../src/log.ts";
import { LogOutline } from "../src/log-outline.ts";
import { membersOf } from "../src/membership.ts";

function entry(index: number, term: number): Entry {
  return { index, term, time: 0, kind: "noop", data: EMPTY };
}

test("space-7 §5.3 entries that replace unloaded ones keep their terms when unloaded", () => {
  const outline = new LogOutline();
  for (const [at, term] of [1, 1, 2, 3].entries()) outline.add(entry(at + 1, term));
  const start = { index: 0, term: 0, time: 0, members: membersOf([1, 2, 3]) };
  const log = new Log(start, [entry(5, 3)], { last: 4, outline });
  log.truncateFrom(2);
  for (const index of [2, 3, 4, 5]) log.push(entry(index, 4));
  log.durable = 5;
  log.unload(4);
  const terms = [1, 2, 3, 4].map((index) => log.termAt(index));
  assert.deepEqual(terms, [1, 4, 4, 4]);
});
