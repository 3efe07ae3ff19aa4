/**
 * Checks the catalogue of known Raft bugs. Each bug needs a test whose title starts with its id, or
 * a reason why it has none.
 */

import { isCode, isTest, type Project, type ProjectFile, packageOf } from "./project.ts";
import { syntaxOf, testTitleOf, walk } from "./syntax.ts";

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
}

const REASON = /\*\*No test:\*\* \w/;

/** Finds bugs without a row or without a test, and tests whose title starts with an unknown id. */
export function catalogueFaults(project: Project, testsMin: number): readonly string[] {
  const page = project.find((file) => file.path === BUG_CATALOGUE_PATH)?.text ?? "";
  const tests = project.filter(isPackageTest).flatMap(namedTestsIn);
  const rows = Array.from(
    page.matchAll(/^\| ([A-J]\d+) \|(.*)\|$/gm),
    ([, id = "", text = ""]) => ({ id, scenario: text.trim() }),
  );
  const faults = [...rowFaults(rows), ...testFaults(rows, tests)];
  if (tests.length < testsMin) {
    faults.push(`found ${tests.length} tests with an id, expected at least ${testsMin}`);
  }
  return faults;
}

/** False for the tests of the tools, which contain made-up ids. */
function isPackageTest(file: ProjectFile): boolean {
  return isCode(file) && isTest(file) && packageOf(file) !== undefined;
}

function namedTestsIn(file: ProjectFile): readonly NamedTest[] {
  // Few files have an id, and parsing all the others would take seconds.
  if (!/["'`][A-J]\d+[,: ]/.test(file.text)) return [];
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

function rowFaults(rows: readonly Row[]): string[] {
  const expected = Object.entries(SECTIONS).flatMap(([letter, count]) =>
    Array.from({ length: count }, (_, at) => `${letter}${at + 1}`),
  );
  const ids = rows.map((row) => row.id);
  const faults = expected
    .filter((id) => !ids.includes(id))
    .map((id) => `${id} is not in the table`);
  for (const [at, { id, scenario }] of rows.entries()) {
    if (!expected.includes(id)) faults.push(`${id} is beyond the end of its section`);
    if (ids.indexOf(id) !== at) faults.push(`${id} has two rows`);
    if (scenario === "") faults.push(`${id} has no description`);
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
    .filter(
      ({ id, scenario }) => !REASON.test(scenario) && !tests.some(({ ids }) => ids.includes(id)),
    )
    .map(({ id }) => `${id} has no test and no reason for that`);
  return [...unknown, ...untested];
}
