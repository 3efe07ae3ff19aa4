/** Runs the test that covers a planted bug which the simulator finds rarely or never. */

import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import type { CoveringTest, PlantedBug } from "./bug.ts";

const ROOT = new URL("../../../../../", import.meta.url);
const LOADER = new URL("plant-loader.js", import.meta.url);
/** A bug may make its test hang. That doesn't count as a failure of the test. */
const LIMIT_MS = 300_000;

/** Whether the test fails, with the bug if one is given. A file that can't be loaded doesn't. */
export function testFails({ file, name }: CoveringTest, bug?: PlantedBug): Promise<boolean> {
  const args = [
    plantingFlag(bug),
    `--test-name-pattern=^${name.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&")}$`,
    "--test-reporter=tap",
    fileURLToPath(new URL(file.replace(/\/test\/(.*)\.ts$/, "/dist/test/$1.js"), ROOT)),
  ];
  // With this variable, the child would report to a test runner and not print its results.
  const { NODE_TEST_CONTEXT: _, ...env } = process.env;
  return new Promise((resolve) => {
    execFile(process.execPath, args, { env, timeout: LIMIT_MS }, (_error, output) => {
      const failures = [...output.matchAll(/^ *not ok \d+ - (.*)$/gm)];
      resolve(failures.some(([, failed]) => failed === name));
    });
  });
}

/** The flag with which Node plants this bug in the files that it loads. */
export function plantingFlag(bug: PlantedBug | undefined): string {
  const planting = `import { register } from "node:module";
    register(${JSON.stringify(LOADER)}, { data: ${JSON.stringify(bug)} });`;
  return `--import=data:text/javascript,${encodeURIComponent(planting)}`;
}
