/** The error reference lists the codes that users meet, and reports any code without a test. */

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { errorsDoc } from "../src/errors-doc.ts";

const PUBLIC = { "packages/replica/package.json": `{ "exports": { ".": {} } }` };
const PLACE = "packages/replica/src/errors.ts";
const TEST = "packages/replica/test/errors.test.ts";

function reference(files: Readonly<Record<string, string>>, codesMin = 1) {
  const all = { ...PUBLIC, ...files };
  return errorsDoc(
    Object.entries(all).map(([path, text]) => ({ path, text })),
    codesMin,
  );
}

function rows(text: string): readonly string[] {
  return text.split("\n").filter((line) => line.startsWith("- **`"));
}

describe("errorsDoc", () => {
  test("errorsDoc lists a code with its class and meaning", () => {
    const source = `/**\n * The log is damaged.\n * Give up.\n */\nexport class WalError extends Error {
      readonly code = "WAL_BROKEN";\n}`;
    const proof = `test("a flipped bit is found", () => { assert.throws(f, { code: "WAL_BROKEN" }); });`;
    const { text, faults } = reference({ [PLACE]: source, [TEST]: proof });
    assert.deepEqual(faults, []);
    assert.deepEqual(rows(text), [
      `- **\`WAL_BROKEN\`** ([\`WalError\`](../../${PLACE})). The log is damaged. Give up.`,
    ]);
  });

  test("errorsDoc leaves out an internal code, but still asks for its test", () => {
    const source = `/** It is closed. */\nexport class OneError extends Error { readonly code = "WAL_CLOSED"; }`;
    const { text, faults } = reference({ [PLACE]: source });
    assert.deepEqual(rows(text), []);
    assert.deepEqual(faults, [`${PLACE}:2 OneError: no test names the code WAL_CLOSED`]);
  });

  test("errorsDoc doesn't repeat a remedy that the message names", () => {
    const source = `/** The log is damaged. Restore it. Or give up. */
      export class OneError extends Error { readonly code = "WAL_DAMAGED"; }`;
    const { text } = reference({ [PLACE]: source });
    assert.match(text, /says what to do\.\n\n- .*WAL_DAMAGED.*\)\)\. The log is damaged\.\n$/);
  });

  test("errorsDoc reads unions, in place or by name, and the list item for each code", () => {
    const source = `export type Code = "A_A" | "B_B";
      /**\n * It failed.\n * - \`A_A\`: Try again.\n * - \`B_B\`: Give up.\n */
      export class OneError extends Error { readonly code: Code; }
      /** It failed too. */
      export class TwoError extends OneError { declare readonly code: "C_C" | "D_D"; }`;
    const { text, faults } = reference({ [PLACE]: source, [TEST]: `/A_A|B_B/; "C_C and D_D";` });
    assert.deepEqual(faults, []);
    const meanings = rows(text).map((row) => row.split(")). ")[1]);
    assert.deepEqual(meanings, [
      "It failed. Try again.",
      "It failed. Give up.",
      "It failed too.",
      "It failed too.",
    ]);
  });

  test("errorsDoc reports a code that no test names, even if a test has a similar one", () => {
    const source = `/** It failed. */\nexport class OneError extends Error { readonly code = "A_A"; }`;
    const { faults } = reference({ [PLACE]: source, [TEST]: `"A_AB";` });
    assert.deepEqual(faults, [`${PLACE}:2 OneError: no test names the code A_A`]);
  });

  test("errorsDoc accepts a test of the class only if the class has a single code", () => {
    const source = (code: string): string =>
      `/** It failed. */\nexport class OneError extends Error { readonly code: ${code}; }`;
    const proof = `import { OneError } from "@x/replica";\nassert.throws(f, OneError);`;
    const faultsOf = (code: string, text: string): number =>
      reference({ [PLACE]: source(code), [TEST]: text }).faults.length;
    assert.equal(faultsOf(`"A_A"`, proof), 0);
    assert.equal(faultsOf(`"A_A" | "B_B"`, proof), 2);
    assert.equal(faultsOf(`"A_A"`, `import { OneError } from "@x/replica";`), 1);
  });

  test("errorsDoc counts the conformance suites as tests", () => {
    const source = `/** It failed. */\nexport class OneError extends Error { readonly code = "io"; }`;
    const suite = "tests/testkit/src/disk-suite.ts";
    assert.deepEqual(reference({ [PLACE]: source, [suite]: `"io";` }).faults, []);
  });

  test("errorsDoc reports a class without a comment and a code that isn't a literal", () => {
    const source = `export class OneError extends Error { readonly code: string = make(); }
      export class TwoError extends Error { readonly code = "B_B"; }`;
    const { faults } = reference({ [PLACE]: source, [TEST]: `"B_B";` });
    assert.deepEqual(faults, [
      `${PLACE}:1 OneError: code must be a literal or a union of literals`,
      `${PLACE}:2 TwoError has no comment that says what the caller can do`,
    ]);
  });

  test("errorsDoc lists the reasons of an error, and reports one that is thrown but not listed", () => {
    const source = `/** It failed. */\nexport class NotDone extends Error { readonly code = "A_A";
      /**\n * Why.\n * - \`busy\`: Wait.\n */\n readonly reason: string; }
      /**\n * Why.\n * - \`gone\`: Leave.\n */\nexport type Why = "gone";
      /** It is over. */\nexport class Over extends Refused {
        readonly code = "B_B"; readonly reason: Why; }
      const LATE = "late";
      new NotDone("busy", ""); new NotDone(\n"full", ""); new NotDone(LATE, "");`;
    const { text, faults } = reference({ [PLACE]: source, [TEST]: `"A_A"; "B_B";` });
    assert.match(text, /`NotDone`\n\n- `busy`: Wait\.\n\n### .*`Over`\n\n- `gone`: Leave\.\n$/);
    assert.deepEqual(faults, [
      "NotDone doesn't list the reason full",
      "NotDone doesn't list the reason late",
    ]);
  });

  test("errorsDoc ignores the tests of the tools", () => {
    const source = `/** It failed. */\nexport class OneError extends Error { readonly code = "A_A"; }`;
    const { faults } = reference({ [PLACE]: source, "tools/test/a.test.ts": `"A_A";` });
    assert.equal(faults.length, 1);
  });

  test("errorsDoc leaves out private packages and programs, and reports too few codes", () => {
    const source = `/** It failed. */\nexport class OneError extends Error { readonly code = "A_A"; }`;
    const { faults } = reference({
      "tests/lab/package.json": `{ "private": true }`,
      "tests/lab/src/errors.ts": source,
      "packages/cli/package.json": `{ "bin": {} }`,
      "packages/cli/src/errors.ts": source,
    });
    assert.deepEqual(faults, ["found 0 error codes, expected at least 1"]);
  });
});
