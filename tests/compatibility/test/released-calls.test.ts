/** Each call that a release of the entry `holdfast` has declared still compiles. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { FIRST_RELEASE, FIXTURES, RELEASES } from "../src/checkout.ts";
import { write } from "../src/pin/compressed-folder.ts";
import { compile } from "../src/pin/pin.ts";
import { pinnedFiles } from "../src/pin/shared-fixtures.ts";
import { releasedCalls } from "./released-calls.ts";
import { project } from "./staged.ts";

/** What later releases have changed. Add nothing here: a new failure is a broken promise. */
const CHANGED: Readonly<Record<string, readonly string[]>> = {
  // The library makes these two objects, which have gained members. A subclass of `Refused` may
  // now choose its code and status, so their types are no longer literals.
  "0.2": ["At", "Lease", "Refused.code", "Refused.statusCode"],
  // Its arguments were internal parts, which no program could make.
  "0.3": ["TcpNetwork.serveClients"],
};

function reportsOf(release: string): readonly string[] {
  const paths = [...pinnedFiles(FIXTURES, release, "api").values()];
  assert.equal(paths.length, 2, `the signatures of ${release}`);
  return paths.map((path) => readFileSync(path, "utf8"));
}

function writeIn(dir: string, folder: string, files: ReadonlyMap<string, string>): string[] {
  for (const [name, text] of files) write(join(dir, folder, name), text);
  return [...files.keys()].map((name) => `${folder}/${name}`);
}

/** Resolves with the compiler's errors, each with the statement that it is about. */
async function errorsIn(dir: string, files: readonly string[]): Promise<string> {
  const quoted = (error: string, file: string, line: string): string =>
    `${readFileSync(join(dir, file), "utf8").split("\n")[Number(line) - 1]}\n${error}`;
  return await compile(dir, files).then(
    () => "",
    (error: Error) => error.message.replaceAll(/^(\S+\.ts)\((\d+),\d+\): /gm, quoted),
  );
}

test("the released calls of holdfast compile", async (t) => {
  const dir = project(t);
  const releases = [...RELEASES].filter(([, commit]) => commit !== FIRST_RELEASE);
  const files = releases.flatMap(([version, commit]) => {
    const programs = releasedCalls(reportsOf(commit), CHANGED[version]);
    const calls = [...programs.values()].join().split("(...args)").length;
    assert.ok(calls > 80, `only ${calls} calls of ${version}`);
    return writeIn(dir, version, programs);
  });
  const errors = await errorsIn(dir, files);
  assert.ok(errors === "", errors);
});

test("the check fails if a release had another signature than today's", async (t) => {
  const tryLock = "tryLock(name: string, options?: LeaseOptions): Promise<Lease | undefined>";
  const differences: Record<string, readonly [string, string]> = {
    "another-argument": [tryLock, tryLock.replace("string", "number")],
    "more-arguments": [tryLock, tryLock.replace(")", ", waitMs?: number)")],
    "optional-argument": [tryLock, tryLock.replace("name: string", "name?: any")],
    "another-result": [tryLock, tryLock.replace(" | undefined", "")],
    "another-option": ["waitMs?: number", "waitMs?: string | number"],
    "another-field": ["readonly succeeded: boolean", "readonly succeeded: number"],
    "lost-overload": ["lock(name: string, options?: LockOptions)", "lock(names: string[])"],
  };
  const dir = project(t);
  const reports = reportsOf("ed12ba75");
  const files = Object.entries(differences).flatMap(([name, [today, released]]) =>
    writeIn(dir, name, releasedCalls(reports.map((text) => text.replace(today, released)))),
  );
  const errors = await errorsIn(dir, files);
  const unnoticed = Object.keys(differences).filter((name) => !errors.includes(`\n${name}/`));
  assert.deepEqual(unnoticed, []);
});
