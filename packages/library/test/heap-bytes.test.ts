/** The estimate of the memory that a copy of the state takes. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { heapBytesOf } from "@holdfast/library";

test("a map whose first entries are small counts with all its entries", () => {
  const entryAt = (_: unknown, nth: number) => [nth, nth < 300 ? "" : "x".repeat(1000)] as const;
  const bytes = heapBytesOf(new Map(Array.from({ length: 1300 }, entryAt)));
  assert.ok(bytes > 1e6 && bytes < 1.5e6, `${bytes} bytes`);
});
