/** Each paragraph, item and row of the pages that make promises has its line in promises.txt. */

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";

const ROOT = new URL("../../../../", import.meta.url);
const LIST = "tests/campaign/promises.txt";
const PAGES = ["docs/reference/guarantees.md", "docs/reference/limits.md"];

const read = (path: string): string => readFileSync(new URL(path, ROOT), "utf8");

/** The lines of the list for one page. */
function linesFor(page: string) {
  const [part = ""] = read(LIST).split(`\n[${page}]\n`)[1]?.split("\n[") ?? [];
  return Array.from(part.matchAll(/^(.+) => (.+)$/gm), ([, starts = "", evidence = ""]) => ({
    starts: starts.split(" + "),
    evidence: evidence.split("; "),
  }));
}

/** The paragraphs, list items and table rows of a page, without markup. */
function passagesOf(page: string) {
  const withoutCode = read(page).replace(/^```[\s\S]*?^```$|^\|.*\n\| ---.*$/gm, "");
  return withoutCode.split(/^#+ /m).flatMap((section) => {
    const [heading, ...passages] = section.split(/\n\n|\n(?=- |\d\. |\| )/);
    return passages
      .map((text) =>
        text
          .replace(/\]\(.*?\)|[`*[]/g, "")
          .replace(/\s+/g, " ")
          .trim(),
      )
      .filter((text) => text !== "")
      .map((text) => ({ section: `§ ${heading}`, text: text.replace(/^(-|\d\.|\||>) /, "") }));
  });
}

for (const page of PAGES) {
  test(`each promise of ${page} is listed with its check or test`, () => {
    const starts = linesFor(page).flatMap((line) => line.starts);
    const passages = passagesOf(page);
    const fits = (start: string, { section, text }: (typeof passages)[number]): boolean =>
      start === section || text.startsWith(start);
    const unlisted = passages.filter((one) => !starts.some((start) => fits(start, one)));
    const stale = starts.filter((start) => !passages.some((one) => fits(start, one)));

    assert.ok(passages.length > 20, `${page} has only ${passages.length} passages`);
    const problems = [
      ...unlisted.map(({ text }) => `no line for: ${text}`),
      ...stale.map((start) => `no passage begins with: ${start}`),
    ];
    assert.ok(problems.length === 0, `Update ${LIST}:\n${problems.join("\n")}`);
  });
}

test("each promise is checked on three members, or its line says why that would add nothing", () => {
  const partial = PAGES.flatMap(linesFor).filter(({ evidence }) => {
    const tests = evidence.filter((one) => one !== "measured" && one !== "no promise");
    return tests.length > 0 && tests.every((one) => one.startsWith("~"));
  });

  assert.deepEqual(
    partial.map(({ starts }) => starts.join(" + ")),
    [],
  );
});

test("each check and test in the list of promises exists", () => {
  const folder = "tests/campaign/src/";
  const checkers = readdirSync(new URL(folder, ROOT), { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith(".ts") && !/^(bugs|exemptions)/.test(path))
    .map((path) => read(folder + path))
    .join();
  const exists = (evidence: string): boolean => {
    if (/^(no promise$|measured$|local: )/.test(evidence)) return true;
    const [, name, file, words] = /^~?(\w+)\/([\w.-]+): (.+)$/.exec(evidence) ?? [];
    if (words === undefined) return checkers.includes(`"${evidence}`);
    const source = read(`packages/${name}/test/${file}.test.ts`);
    return source.match(/\b(?:test|it)\(.*/g)?.some((title) => title.includes(words)) === true;
  };
  const all = PAGES.flatMap(linesFor).flatMap(({ evidence }) => evidence);

  assert.deepEqual(
    all.filter((evidence) => !exists(evidence)),
    [],
  );
});
