/** Copies of the pinned programs of a release, which run with the packages of today. */

import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { INSTALLED, tmpDir } from "@holdfast/testkit";
import { stage } from "../src/checkout.ts";

const FREE_PORTS = new URL("free-ports.js", import.meta.resolve("@holdfast/testkit"));
const EPHEMERAL_ADDRESSES = /^export async function freeAddresses\(.*?^}$/ms;
const RESERVED_ADDRESSES = `import { freeMembers } from ${JSON.stringify(FREE_PORTS)};
export const freeAddresses = (count = 3) => freeMembers(count);`;

export function staged(t: TestContext, programs: string): string {
  return stage(programs, INSTALLED, tmpDir(t));
}

/**
 * The pinned readers ask the system for ports and close them again, so another socket can take one
 * before its member listens. Their copies use the test kit's reserved ports instead.
 */
export function stagedReaders(t: TestContext, pinned: string): string {
  const dir = staged(t, join(pinned, "readers"));
  const helper = readdirSync(dir)
    .filter((name) => name.endsWith(".js"))
    .map((name) => join(dir, name))
    .find((file) => EPHEMERAL_ADDRESSES.test(readFileSync(file, "utf8")));
  assert.ok(helper, `no reader in ${pinned} defines freeAddresses`);
  const code = readFileSync(helper, "utf8").replace(EPHEMERAL_ADDRESSES, () => RESERVED_ADDRESSES);
  writeFileSync(helper, code);
  return dir;
}
