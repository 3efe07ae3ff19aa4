/** Runs the examples of the README and of the docstrings, and compares what they print. */

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { runInThisContext } from "node:vm";
import * as library from "@holdfast/linearizability";

const PACKAGE = new URL("../../", import.meta.url);

interface Example {
  readonly name: string;
  readonly code: string;
  /** The `text` block that follows, if there is one. */
  readonly output: string | undefined;
}

const FENCE = /```ts\n(.*?)```(?:\n\n```text\n(.*?)\n```)?/gs;

function examplesIn(file: string): readonly Example[] {
  const text = readFileSync(new URL(file, PACKAGE), "utf8").replace(/^ +\* ?/gm, "");
  return [...text.matchAll(FENCE)].map(([, code = "", output], i) => {
    return { name: `${file}, example ${i + 1}`, code, output };
  });
}

/** Runs an example without its imports and types, and returns what it prints. */
function outputOf(code: string): string {
  const script = code
    .replace(/^import .*$/gm, "")
    .replace(/^const (\w+): .* = \{$/gm, "const $1 = {");
  const lines: string[] = [];
  const run = runInThisContext(
    `(({ ${Object.keys(library).join(", ")} }, console) => { ${script} })`,
  ) as (names: typeof library, console: { log(line: unknown): void }) => void;
  run(library, { log: (line) => lines.push(String(line)) });
  return lines.join("\n");
}

/** The comments after calls of `console.log`. */
function commentsIn(code: string): string {
  return [...code.matchAll(/^console\.log\(.*\); \/\/ (.*)$/gm)].map(([, line]) => line).join("\n");
}

const sources = readdirSync(new URL("src/", PACKAGE))
  .filter((file) => file.endsWith(".ts"))
  .map((file) => `src/${file}`);
const examples = ["README.md", ...sources].flatMap(examplesIn);

test("every exported function has an example", () => {
  const names = Object.entries(library).flatMap(([name, value]) =>
    typeof value === "function" && !name.endsWith("Error") ? [name] : [],
  );
  assert.ok(names.length >= 7);
  const docstrings = examples.filter(({ name }) => name.startsWith("src/"));
  for (const name of names) {
    assert.ok(
      docstrings.some(({ code }) => code.includes(name)),
      name,
    );
  }
});

for (const { name, code, output } of examples) {
  test(`${name} prints what it says`, () => {
    const expected = output ?? commentsIn(code);
    assert.notEqual(expected, "");
    assert.equal(outputOf(code), expected);
  });
}
