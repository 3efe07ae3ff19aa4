/** Where the key editor says that a text stops being JSON. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { isJson, jsonMistakeIn } from "../src/json-mistake.ts";

test("the first mistake in a text that isn't JSON has a line and a column", () => {
  const cases = [
    ["{on:false}", "“on” at line 1, column 2."],
    ['{\n  "a": [1, {}],\n  "b": tru\n}', "“tru” at line 3, column 8."],
    ['{"a": 1,}', "“}” at line 1, column 9."],
    ['{"a" 1}', "“1” at line 1, column 6."],
    ['["😀" 01]', "“01” at line 1, column 6."],
    ['["a\\q"]', '“"a\\q"” at line 1, column 2.'],
    ['"open', '“"” at line 1, column 1.'],
    ["[]]", "“]” at line 1, column 3."],
    ["[1,\u00a02]", "“\u00a0” at line 1, column 4."],
    ['{"a": [1', "ends too early, at line 1, column 9."],
    ["", "ends too early, at line 1, column 1."],
  ] as const;
  for (const [text, place] of cases) {
    assert.equal(isJson(text), false, text);
    assert.ok(jsonMistakeIn(text).includes(place), `${text}: ${jsonMistakeIn(text)}`);
  }
});
