/** What validators say about a call, without a cluster around them (application-30). */

import assert from "node:assert/strict";
import { test } from "node:test";
import { machine, nextVersion, validatedNow } from "@holdfast/library";
import { z } from "zod";
import * as mini from "zod/mini";
import { misfitOf } from "../src/machine/input-fit.ts";
import { Version } from "../src/machine/version.ts";

test("a call waits if a validator that was added to its command fills in a default", () => {
  const v1 = machine({ state: () => ({}), commands: { buy: (_state, order: object) => order } });
  const buy = z.object({ show: z.string(), count: z.number().default(1) });
  const v2 = new Version(nextVersion(v1, { inputs: { buy } }) as never);
  const rethrow = (error: unknown) => {
    throw error;
  };
  const misfit = (input: object) => misfitOf(v2, 1, { name: "buy", input, rethrow });

  assert.equal(misfit({ show: "Tosca" }), "has no validator");
  assert.equal(misfit({ count: 2, show: "Tosca" }), undefined);
});

test("a transform of zod/mini stays synchronous, so its command keeps its place", () => {
  const trimmed = mini.pipe(
    mini.string(),
    mini.transform((text) => text.trim()),
  );
  assert.equal(validatedNow(trimmed, " a "), "a");
});
