/** The manual and the entries agree: each export has a use, and no page imports anything else. */

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";

const ROOT = new URL("../../../../", import.meta.url);
const read = (file: string): string => readFileSync(new URL(file, ROOT), "utf8");

function pagesIn(folder: string): readonly string[] {
  const names = readdirSync(new URL(folder, ROOT), { recursive: true, encoding: "utf8" });
  return names.filter((name) => name.endsWith(".md")).map((name) => `${folder}/${name}`);
}

/** The words of these texts, without those in strings. */
function wordsIn(texts: readonly string[]): readonly string[] {
  return texts.flatMap((text) => text.replaceAll(/"[^"\n]*"/g, "").match(/\w+/g) ?? []);
}

/** The exports of an API report that aren't shown, and that no shown export needs. */
function unusedIn(report: string, shown: ReadonlySet<string>): readonly string[] {
  const declarations = report.split("\n\n").map((text) => ({
    name: /^(?:export )?(?:abstract )?\w+\*? (\w+)/.exec(text)?.[1] ?? "",
    text,
  }));
  const exported = declarations.filter(({ text }) => text.startsWith("export "));
  assert.ok(exported.length > 5, `only ${exported.length} exports`);
  // A set also visits what is added to it during the loop.
  const needed = new Set(exported.map(({ name }) => name).filter((name) => shown.has(name)));
  for (const name of needed) {
    const texts = declarations.filter((one) => one.name === name).map(({ text }) => text);
    for (const word of wordsIn(texts)) needed.add(word);
  }
  return exported.map(({ name }) => name).filter((name) => !needed.has(name));
}

test("every export is shown by the manual, or needed by the signature of one that is", () => {
  const manual = ["README.md", ...pagesIn("docs/guide"), ...pagesIn("docs/reference")].map(read);
  const code = manual.flatMap((page) => page.match(/^```[jt]s\n.*?^```|`[^`\n]+`/gms) ?? []);
  const shown = new Set(wordsIn(code));
  const reports = readdirSync(new URL("api", ROOT));
  assert.equal(reports.length, 5);
  assert.deepEqual(
    reports.flatMap((file) => unusedIn(read(`api/${file}`), shown).map((one) => `${file} ${one}`)),
    [],
  );
});

test("no page imports a private package, or a path that the package doesn't export", () => {
  const packages = readdirSync(new URL("packages", ROOT));
  const pages = [
    "README.md",
    ...pagesIn("docs"),
    ...packages.map((p) => `packages/${p}/README.md`),
  ];
  const imports = pages.flatMap((page) =>
    Array.from(
      read(page).matchAll(/(?:from |import |import\(|require\()["'](@?holdfast\b[^"']*)/g),
      ([, specifier]) => `${page} ${specifier}`,
    ),
  );
  assert.ok(imports.length > 20, `only ${imports.length} imports`);
  const isPublic = / holdfast(\/(raft|replica|server|sim|package\.json))?$/;
  assert.deepEqual(
    imports.filter((line) => !isPublic.test(line)),
    [],
  );
});
