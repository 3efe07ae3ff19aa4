/**
 * The types of the entries reach nothing of the implementation. One field of an internal type is
 * enough to reach hundreds of others, which a release then seems to promise. The tests read the
 * reports in `api`, and `npm run verify` checks that those are up to date.
 */

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";

const API = new URL("../../../../api/", import.meta.url);

/** The most lines that each report may have. Raise a bound only for what the manual shows. */
const LINES_MAX: Readonly<Record<string, number>> = {
  "holdfast-raft.d.ts": 450,
  "holdfast-replica.d.ts": 700,
  "holdfast-server.d.ts": 1200,
  "holdfast-sim.d.ts": 750,
  "holdfast.d.ts": 1400,
};

/** The state of the core, the replica with its ports, the member, and the simulator's faults. */
const INTERNALS: readonly string[] = [
  ...["Log", "Progress", "Outbox", "Role", "Packet", "Probe"],
  ...["Replica", "ReplicaOptions", "Disk", "Network", "Clock"],
  ...["Membership", "Administration", "PeerPort", "Platform", "KeyValue", "Purpose"],
  ...["EtcdSettings", "Fault", "Settings"],
];

const read = (file: string): string => readFileSync(new URL(file, API), "utf8");

/** Returns the declarations for which `isWrong` is true, each as its report and its name. */
function declarationsWhere(isWrong: (text: string, name: string) => boolean): readonly string[] {
  const all = readdirSync(API).flatMap((file) =>
    read(file)
      .split("\n\n")
      .map((text) => {
        const [, name = ""] = /\b(?:class|interface|type|function|const) (\w+)/.exec(text) ?? [];
        return { file, name, text };
      }),
  );
  assert.ok(all.length > 400, `only ${all.length} declarations`);
  return all
    .filter(({ text, name }) => isWrong(text, name))
    .map((one) => `${one.file} ${one.name}`);
}

test("each report stays within its size", () => {
  assert.deepEqual(readdirSync(API).sort(), Object.keys(LINES_MAX));
  for (const [file, linesMax] of Object.entries(LINES_MAX)) {
    const lines = read(file).split("\n").length - 1;
    assert.ok(lines <= linesMax, `${file} has ${lines} lines, and may have ${linesMax}`);
  }
});

test("no report has a declaration or a field that is marked as internal", () => {
  assert.deepEqual(
    declarationsWhere((text) => text.includes("@internal")),
    [],
  );
});

test("no report has a type of the implementation", () => {
  const isInternal = (name: string): boolean => INTERNALS.includes(name) || /^Internal/.test(name);
  assert.deepEqual(
    declarationsWhere((_text, name) => isInternal(name)),
    [],
  );
});

test("the only classes are errors and KvItem", () => {
  // `KvItem` stays a class, so that the compiler knows that a spread leaves out its getters.
  const isOtherClass = (text: string, name: string): boolean =>
    text.includes(`class ${name}`) && !text.includes(" extends Error {") && name !== "KvItem";
  assert.deepEqual(declarationsWhere(isOtherClass), []);
});

test("only the error Unknown has a private field", () => {
  assert.deepEqual(
    declarationsWhere((text) => /^ +(?:#private|private |protected )/m.test(text)),
    ["holdfast.d.ts Unknown"],
  );
});

test("no report names a type in a way that the report can't follow", () => {
  // Such a type would be missing from the report, with all that it reaches.
  assert.deepEqual(
    declarationsWhere((text) => /\bimport\(|\b[a-z]\w*\.[A-Z]/.test(text)),
    [],
  );
});
