/** Whether a command uses its input, as read from its source. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { runInThisContext } from "node:vm";
import { inputUseOf } from "../src/inspect/input-use.ts";

for (const [use, sources] of Object.entries({
  none: [
    "() => 1",
    "s => Math.max(s.a, s.b)",
    "({ a, b = ',' }, /* input, */) => a + b",
    "({ tick(state, _, at) { state.at = at.date; } }).tick",
    "(s, _, at) => s.list.map((_, i) => at.date + i)",
    "(e,t,n)=>e.t=n.date",
  ],
  optional: [
    "(s, n = 1) => n",
    "(s, { days = 30 } = {}, at) => days",
    "(s, _, at) => reset(s, _, at)",
    "(s, _input, at) => reset(s, _input, at)",
    "(...all) => all",
    "(s, ...r) => r",
    "(function () { arguments; })",
  ],
  required: [
    "(s, prices) => ({ ...prices })",
    "({ a = f(1, ')') }, { to, euros }) => a",
    "(s, größe) => `$" + "{größe}`",
    "((s, n) => n).bind(null)",
  ],
})) {
  test(`the input counts as ${use}`, () => {
    for (const source of sources) assert.equal(inputUseOf(runInThisContext(source)), use, source);
  });
}
