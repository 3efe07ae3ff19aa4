/**
 * Fills the tests into the catalogue of known Raft bugs. Each bug needs a test whose title starts
 * with its id, or a note on which missing part the test needs.
 */

import type { Document } from "./documents.ts";
import { isCode, isTest, type Project, type ProjectFile, packageOf } from "./project.ts";
import { syntaxOf, testTitleOf, walk } from "./syntax.ts";

/** The first, second and last columns of its table are written by hand. */
export const BUG_CATALOGUE_PATH = "docs/internals/bug-catalogue.md";

/** The number of bugs in each section, to notice rows that get lost. */
const SECTIONS: Readonly<Record<string, number>> = {
  A: 12,
  B: 23,
  C: 19,
  D: 17,
  E: 18,
  F: 10,
  G: 15,
  H: 14,
  I: 10,
  J: 16,
};

interface NamedTest {
  readonly ids: readonly string[];
  readonly file: ProjectFile;
  /** Without the ids. */
  readonly title: string;
}

interface Row {
  readonly id: string;
  readonly scenario: string;
  /** Why there is no test yet, as `part: reason`; or empty. */
  readonly later: string;
}

/**
 * Faults are bugs without a row or without a test, and tests whose title starts with an unknown id.
 */
export function bugCatalogue(project: Project, testsMin: number): Document {
  const page = project.find((file) => file.path === BUG_CATALOGUE_PATH)?.text ?? "";
  const tests = project.filter(isPackageTest).flatMap(namedTestsIn);
  const lines = page.split("\n");
  const rows = lines.flatMap((line) => rowOf(line) ?? []);
  const faults = [...rowFaults(rows), ...testFaults(rows, tests)];
  if (tests.length < testsMin) {
    faults.push(`found ${tests.length} tests with an id, expected at least ${testsMin}`);
  }
  const text = lines.map((line) => {
    const row = rowOf(line);
    return row === undefined ? line : render(row, tests);
  });
  return { path: BUG_CATALOGUE_PATH, text: text.join("\n"), faults };
}

/** False for the tests of the tools, which contain made-up ids. */
function isPackageTest(file: ProjectFile): boolean {
  return isCode(file) && isTest(file) && packageOf(file) !== undefined;
}

function namedTestsIn(file: ProjectFile): readonly NamedTest[] {
  const found: NamedTest[] = [];
  walk(syntaxOf(file).program, (node) => {
    const title = testTitleOf(node) ?? "";
    const prefix = /^(?:[A-J]\d+(?:, |: | ))+/.exec(title)?.[0] ?? "";
    if (prefix === "") return;
    const ids = prefix.match(/[A-J]\d+/g) ?? [];
    found.push({ ids, file, title: title.slice(prefix.length) });
  });
  return found;
}

function rowOf(line: string): Row | undefined {
  if (!/^\| [A-J]\d+ \|/.test(line)) return undefined;
  const cells = line.split(/(?<!\\)\|/).map((cell) => cell.trim());
  return { id: cells[1] ?? "", scenario: cells[2] ?? "", later: cells.at(-2) ?? "" };
}

function rowFaults(rows: readonly Row[]): string[] {
  const expected = Object.entries(SECTIONS).flatMap(([letter, count]) =>
    Array.from({ length: count }, (_, at) => `${letter}${at + 1}`),
  );
  const ids = rows.map((row) => row.id);
  const faults = expected
    .filter((id) => !ids.includes(id))
    .map((id) => `${id} is not in the table`);
  for (const [at, { id, scenario, later }] of rows.entries()) {
    if (!expected.includes(id)) faults.push(`${id} is beyond the end of its section`);
    if (ids.indexOf(id) !== at) faults.push(`${id} has two rows`);
    if (scenario === "") faults.push(`${id} has no description`);
    if (later !== "" && !/^[a-z][a-z -]+: ./.test(later)) {
      faults.push(`${id} must give the reason for a missing test as "part: reason"`);
    }
  }
  return faults;
}

function testFaults(rows: readonly Row[], tests: readonly NamedTest[]): readonly string[] {
  const ids = new Set(rows.map((row) => row.id));
  const unknown = tests.flatMap((test) =>
    test.ids
      .filter((id) => !ids.has(id))
      .map((id) => `${test.file.path}: "${test.title}" has the unknown id ${id}`),
  );
  const untested = rows
    .filter(({ id, later }) => later === "" && tests.every((test) => !test.ids.includes(id)))
    .map(({ id }) => `${id} has no test and no reason for that`);
  return [...unknown, ...untested];
}

function render({ id, scenario, later }: Row, tests: readonly NamedTest[]): string {
  const links = tests.filter((test) => test.ids.includes(id)).map(linkTo);
  return `| ${[id, scenario, links.join("<br>"), later].join(" | ")} |`.replaceAll("|  |", "| |");
}

function linkTo({ file, title }: NamedTest): string {
  const name = file.path.replace(/^(packages|tests)\//, "").replace(/\.test\.ts$/, "");
  const escaped = title.replaceAll("|", "\\|").replaceAll("<", "&lt;");
  return `[${name}](../../${file.path}) ${escaped}`;
}
