/** Reasons, codes and kinds have the type `string`, so their comments must list the words. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { CONDITIONS } from "@holdfast/member";

const read = (path: string) => readFileSync(new URL(`../../../${path}`, import.meta.url), "utf8");
const wordsIn = (path: string, part: RegExp) =>
  String(part.exec(read(path))).match(/(?<=[`"])[a-z-]+(?=[`"])/g) ?? [];

for (const [field, path, words] of [
  ["reason", "library/src/errors.ts", wordsIn("library/src/errors.ts", /REASONS = \[.*?\]/s)],
  ["code", "member/src/health/health.ts", Object.keys(CONDITIONS)],
  [
    "kind",
    "node/src/observing/event-log.ts",
    wordsIn("../docs/reference/api.md", /\| about \| kinds \|.*?\n#/s),
  ],
] as const) {
  test(`the comment of ${field} lists all its words`, () => {
    const [before = ""] = read(path).split(`readonly ${field}: string;`);
    const comment = before.slice(before.lastIndexOf("/**"));

    assert.ok(words.length > 20, `${words}`);
    assert.deepEqual(
      words.filter((word) => !comment.includes(`\`${word}\``)),
      [],
    );
  });
}
