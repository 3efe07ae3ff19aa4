/** Where the key editor says that a text stops being JSON. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { isJson, jsonMistakeIn } from "../src/json-mistake.ts";

test("the first mistake in a text that isn't JSON has a line and a column", () => {
  const cases = [
    ["{on:false}", "line 1, column 2: on "],
    ['{\n  "a": [1, {}],\n  "b": tru\n}', "line 3, column 8: tru "],
    ['{"a": 1,}', "line 1, column 9: } "],
    ['{"a" 1}', "line 1, column 6: 1 "],
    ['["😀" 01]', "line 1, column 6: 01 "],
    ['["a\\q"]', 'line 1, column 2: "a\\q" '],
    ['"open', 'line 1, column 1: " '],
    ["[]]", "line 1, column 3: ] "],
    ["[1,\u00a02]", "line 1, column 4: \u00a0 "],
    ['{"a": [1', "ends too early, at line 1, column 9."],
    ["", "ends too early, at line 1, column 1."],
  ] as const;
  for (const [text, place] of cases) {
    assert.equal(isJson(text), false, text);
    assert.ok(jsonMistakeIn(text).includes(place), `${text}: ${jsonMistakeIn(text)}`);
  }
});
