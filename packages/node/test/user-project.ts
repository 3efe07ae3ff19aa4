/** The folder of a user who has installed `holdfast` as it is published. */

import assert from "node:assert/strict";
import { existsSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { TestContext } from "node:test";
import { INSTALLED, Program, tmpDir } from "@holdfast/testkit";

export const PACKED = join(INSTALLED, "node_modules/holdfast");

/** Returns a new folder with these files. */
export function userProject(t: TestContext, files: Readonly<Record<string, string>>): string {
  assert.ok(existsSync(join(PACKED, "dist/commonjs")), "Run this with npm test, which packs");
  const dir = tmpDir(t);
  symlinkSync(join(INSTALLED, "node_modules"), join(dir, "node_modules"), "junction");
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(dir, name)), { recursive: true });
    writeFileSync(join(dir, name), text);
  }
  return dir;
}

/** Runs Node in `cwd`, and returns what it prints. It must succeed. */
export async function outputOf(t: TestContext, cwd: string, ...args: string[]): Promise<string> {
  const program = new Program([process.execPath, ...args], { t, cwd });
  const { code, stdout } = await program.ended();
  assert.equal(code, 0, program.output);
  return stdout;
}
