/** When a client reports that it can't reach its cluster. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Clock } from "@holdfast/replica";
import { Outages } from "../src/client/outages.ts";

test("an outage is reported once, again for a new cause, and anew after a connection", () => {
  let now = 0;
  const outages = new Outages({ now: () => now } as Clock);
  const isNews = (at: number, why: string) => {
    now = at;
    return outages.unreached([why]);
  };

  assert.ok(isNews(0, "ECONNRESET"));
  assert.ok(!isNews(50, "ECONNREFUSED 10.0.0.1"));
  assert.ok(!isNews(5000, "ECONNREFUSED 10.0.0.2"));
  assert.ok(isNews(7000, "it belongs to another cluster"));
  assert.ok(!isNews(9000, "it belongs to another cluster"));
  outages.reached();
  assert.ok(isNews(9500, "ECONNRESET"));
});
