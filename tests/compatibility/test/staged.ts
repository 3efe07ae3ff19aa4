/** Copies of the pinned programs of a release, which run with the packages of today. */

import assert from "node:assert/strict";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { INSTALLED, tmpDir } from "@holdfast/testkit";
import { FIXTURES, makeProject, WORKING_TREE } from "../src/checkout.ts";
import { pinnedFiles } from "../src/pin/shared-fixtures.ts";

const FREE_PORTS = new URL("free-ports.js", import.meta.resolve("@holdfast/testkit"));
const EPHEMERAL_ADDRESSES = /^export async function freeAddresses\(.*?^}$/ms;
const RESERVED_ADDRESSES = `import { freeMembers } from ${JSON.stringify(FREE_PORTS)};
export const freeAddresses = (count = 3) => freeMembers(count);`;

/** An empty folder whose programs import the package as users get it. */
export function project(t: TestContext): string {
  return makeProject(tmpDir(t), INSTALLED);
}

/** Copies one `part` of a release's fixtures to `dir`, and returns the names of its files. */
export function copyPinned(release: string, part: string, dir: string): readonly string[] {
  const files = pinnedFiles(FIXTURES, release, part);
  for (const [name, path] of files) cpSync(path, join(dir, name));
  return [...files.keys()];
}

/**
 * The pinned readers ask the system for ports and close them again, so another socket can take one
 * before its member listens. Their copies use the test kit's reserved ports instead.
 */
export function stagedReaders(t: TestContext, release: string): string {
  // Some readers need packages that only a checkout has, such as that for traces.
  const dir = makeProject(tmpDir(t), WORKING_TREE);
  const helper = copyPinned(release, "readers", dir)
    .filter((name) => name.endsWith(".js"))
    .map((name) => join(dir, name))
    .find((file) => EPHEMERAL_ADDRESSES.test(readFileSync(file, "utf8")));
  assert.ok(helper, `no reader of ${release} defines freeAddresses`);
  const code = readFileSync(helper, "utf8").replace(EPHEMERAL_ADDRESSES, () => RESERVED_ADDRESSES);
  writeFileSync(helper, code);
  return dir;
}
