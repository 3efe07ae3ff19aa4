/** Whose saved state all take after a change of the code, while a member is silent. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Check } from "../src/consistency/digests.ts";
import { type Electorate, tallyOf } from "../src/consistency/tally.ts";

/** Members 1 to 3 have saved their states at entry 10. Member 4 doesn't report. */
function heirWith(others: Pick<Electorate, "departed">): number | undefined {
  const past = { answered: 10, reserve: 10, isHeld: false };
  const own = { marks: new Map(), basis: "changed", ahead: 0, past, format: 7 } as const;
  const reports: Check["reports"] = new Map([["state", new Map([2, 3].map((id) => [id, own]))]]);
  const electorate = { self: 1, voters: [1, 2, 3], peers: [2, 3, 4], ...others };
  return tallyOf({ reports, ahead: 0 } as Check, "state", own, electorate).heirs[0];
}

test("application-20 only a departed learner that can't have answered more isn't awaited", () => {
  assert.equal(heirWith({ departed: { ids: [4], answered: 10 } }), 1);
  assert.equal(heirWith({ departed: { ids: [4], answered: 11 } }), undefined);
  assert.equal(heirWith({ departed: { ids: [], answered: 10 } }), undefined);
  assert.equal(heirWith({}), undefined);
});
