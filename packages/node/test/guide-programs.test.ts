/**
 * Runs the whole programs of the guide as a reader would, and compares their output with the page.
 * It follows each `console` block that begins by running a file of its page with `node`.
 */

import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { describe, test } from "node:test";
import { GUIDE_DIR, ReaderFolder, shownPattern, stepsOf } from "@holdfast/testkit";

const OTHER_PAGES = ["../../README.md"];
const PAGES = [...readdirSync(GUIDE_DIR), ...OTHER_PAGES].filter((page) =>
  stepsOf(page).some(({ kind }) => kind === "file"),
);

describe("the programs of the guide print what their page shows", { concurrency: 3 }, () => {
  for (const page of PAGES) {
    test(page, async (t) => {
      const folder = await ReaderFolder.create(t);
      folder.saveCounter();
      const saved = new Set<string>();
      for (const step of stepsOf(page)) {
        if (step.kind === "file") {
          folder.save(step.name, step.code);
          saved.add(step.name);
        }
        if (step.kind !== "commands") continue;
        const [program, ...words] = step.commands[0]?.command.split(" ") ?? [];
        if (program !== "node" || !words.some((word) => saved.has(word))) continue;
        for (const command of step.commands) await folder.run(command);
      }
    });
  }
});

test("shown output matches exactly, except where it has an ellipsis", () => {
  const pattern = shownPattern("token (…)\n…\ndone.\n");
  assert.match("token (7)\ndone.\n", pattern);
  assert.match("token (7)\na\nb\ndone.\n", pattern);
  for (const other of ["token 7\ndone.\n", "token (7)\ndone!\n", "token (7)\ndone.\nError\n"]) {
    assert.doesNotMatch(other, pattern);
  }
});
