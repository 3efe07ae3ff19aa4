/** The command loads only the code that it needs, in a checkout and as it is published. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { CLI, Program } from "@holdfast/testkit";
import { PROGRAM_FILE } from "../src/program-file.ts";

const HOOKS = `import { writeSync } from "node:fs";
  export async function load(url, context, next) {
    const module = await next(url, context);
    for (const [, name] of String(module.source).matchAll(/(?:class|var) (ClientPort|KvService|PageServer)\\b/g))
      writeSync(2, "loads " + name + "\\n");
    return module;
  }`;
const urlOf = (code: string): string => `data:text/javascript,${encodeURIComponent(code)}`;
const SPY = urlOf(`(await import("node:module")).register(${JSON.stringify(urlOf(HOOKS))});`);

for (const [where, file] of [
  ["a checkout", PROGRAM_FILE],
  ["the package", CLI],
] as const) {
  test(`in ${where}, only a command that needs the server or the page loads them`, async (t) => {
    const loadedBy = async (...args: string[]): Promise<readonly string[]> => {
      const program = new Program([process.execPath, "--import", SPY, file, ...args], { t });
      const { code, stderr } = await program.ended();
      assert.equal(code, 0, stderr);
      return [...new Set(stderr.match(/(?<=^loads )\w+/gm))].sort();
    };

    assert.deepEqual(await loadedBy("--version"), []);
    assert.deepEqual(await loadedBy("get", "--help"), ["ClientPort"]);
    assert.deepEqual(await loadedBy("serve", "--version"), [
      "ClientPort",
      "KvService",
      "PageServer",
    ]);
  });
}
