/** The manual has every call and option of today's release, and a test for each kind of trouble. */

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

const ROOT = path.resolve(path.dirname(fileURLToPath(import.meta.url)), "../../..");
const read = (file: string): string => readFileSync(path.join(ROOT, file), "utf8");

const REPORTS = ["api/holdfast.d.ts", "api/holdfast-server.d.ts"];
/** Types whose fields are not calls or options: the reference links to their declarations. */
const NOT_LISTED = new Set([
  "NodeStatus",
  "UnreachablePeer",
  "SimulatedMachine",
  "StatusPage",
  "StorePage",
]);

/** The functions and error classes of an API report, and the members of its other types. */
function namesIn(report: string): readonly string[] {
  const [exported = ""] = report.split("\n// Used above");
  return exported.split(/^export /m).flatMap((text) => {
    const [, kind, name = ""] = /^(function|class|interface|type) (\w+)/.exec(text) ?? [];
    if (kind === undefined || NOT_LISTED.has(name)) return [];
    if (kind === "function" || /^class \w+ extends Error/.test(text)) return [name];
    const members = text.matchAll(/^ +(?:readonly |get )?(?!constructor)(\w+)\??[:(<]/gm);
    const picked = /Pick<.*/.exec(text)?.[0].matchAll(/"(\w+)"/g) ?? [];
    return [...members, ...(kind === "class" ? [] : picked)].map(([, member = ""]) => member);
  });
}

test("docs/reference/api.md names every call and option of holdfast", () => {
  const names = new Set(REPORTS.map(read).flatMap(namesIn));
  assert.ok(names.size > 100, `only ${names.size} names`);
  const code = read("docs/reference/api.md").match(/`[^`\n]+`/g) ?? [];
  const listed = new Set(code.flatMap((span) => span.match(/\w+/g) ?? []));
  assert.deepEqual(
    [...names].filter((name) => !listed.has(name)),
    [],
  );
});

test("each failure in docs/guide/trouble.md links to a test", () => {
  // A case is a paragraph that begins with its name in bold.
  const cases = read("docs/guide/trouble.md").match(/^\*\*.+(?:\n.+)*/gm) ?? [];
  assert.ok(cases.length > 10, `only ${cases.length} cases`);
  assert.deepEqual(
    cases.filter((text) => !/\]\(\S+\.test\.ts\)\)$/.test(text)),
    [],
  );
});

/** The pages on upgrades and on formats. */
const MAY_NAME_RELEASES = /(stability|-format|client-protocol|member-calls|key-layout)\.md$/;
/** Such as "version 0.4" or "members of 0.2", but not "of 0.3 s". */
const RELEASE =
  /\b(?:versions?|release|Holdfast|of|before|runs?)\s+0\.\d+\b(?!\s+(?:m?s\b|MB|%))/gi;

test("only the pages on upgrades and formats name a release", () => {
  const pages = ["docs/guide", "docs/reference", "docs/internals"]
    .flatMap((folder) => readdirSync(path.join(ROOT, folder)).map((name) => `${folder}/${name}`))
    .filter((page) => page.endsWith(".md") && !MAY_NAME_RELEASES.test(page))
    .concat("ARCHITECTURE.md", "SECURITY.md");
  assert.ok(pages.length > 40, `only ${pages.length} pages`);
  assert.match(read("docs/reference/stability.md"), RELEASE);
  assert.deepEqual(
    pages.flatMap(
      (page) =>
        read(page)
          .match(RELEASE)
          ?.map((words) => `${page}: ${words}`) ?? [],
    ),
    [],
  );
});

test("the README and the benchmarks have the figures of one release", () => {
  const text = read("README.md") + read("docs/benchmarks.md");
  const releases = new Set(text.match(RELEASE)?.map((words) => words.split(/\s+/).at(-1)));
  // The page may also say how the newest release compares with the one before it.
  const [, minor, dev] = /"version": "0\.(\d+)\.\d+(-dev)?"/.exec(read("package.json")) ?? [];
  if (releases.size > 1) releases.delete(`0.${Number(minor) - (dev ? 1 : 0)}`);
  assert.equal(releases.size, 1, `They name the releases ${[...releases].join(", ")}`);
});
