/** The lists of marks and `maybe` points match the calls in production code. */

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { onMark, sometimes } from "@holdfast/raft";
import { MAYBE_POINTS, RAFT_MARKS, REPLICA_MARKS } from "@holdfast/sim";

/** The texts in all calls of `name` in a package, sorted. Other arguments stay as they are. */
function calls(name: string, folder: "raft" | "replica"): readonly string[] {
  const source = fileURLToPath(new URL(`../../../${folder}/src/`, import.meta.url));
  const call = new RegExp(`(?<!function )\\b${name}(?:\\?\\.)?\\(\\s*("[^"]*"|.)`, "g");
  const files = readdirSync(source, { recursive: true, encoding: "utf8" });
  return files
    .filter((file) => file.endsWith(".ts"))
    .flatMap((file) => [...readFileSync(`${source}${file}`, "utf8").matchAll(call)])
    .map(([, text = ""]) => text.replaceAll('"', ""))
    .sort();
}

test("marks: each is called at exactly one place, and all calls are listed", () => {
  const tables = { raft: RAFT_MARKS, replica: REPLICA_MARKS };
  for (const folder of ["raft", "replica"] as const) {
    const names = tables[folder].map(({ name }) => name);
    assert.deepEqual(calls("sometimes", folder), names);
    assert.ok(names.length > 30);
  }
});

test("maybe points: each is called at exactly one place, and none in the core", () => {
  assert.deepEqual(
    calls("maybe", "replica"),
    MAYBE_POINTS.map(({ name }) => name),
  );
  assert.deepEqual(calls("maybe", "raft"), []);
  for (const { name, oftenMax } of MAYBE_POINTS) {
    assert.ok(Number.isSafeInteger(oftenMax) && oftenMax > 0 && oftenMax <= 1000, name);
  }
});

test("onMark: receives each mark until it is turned off", () => {
  const heard: string[] = [];
  onMark((mark) => heard.push(mark));
  sometimes("one");
  onMark(undefined);
  sometimes("two");

  assert.deepEqual(heard, ["one"]);
});
