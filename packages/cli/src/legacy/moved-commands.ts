/** `holdfast sim`, `explore` and `lab` of release fc882c7. Only a checkout has their programs. */

import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { UsageError } from "../program/cli-error.ts";
import { runProgram } from "../program/command.ts";

/** The package of each command, and whether its program takes the name of the command. */
const MOVED = new Map([
  ["sim", { home: "campaign", isNamed: true }],
  ["explore", { home: "campaign", isNamed: true }],
  ["lab", { home: "lab", isNamed: false }],
]);

/** Runs such a command in this process. False if the words are another one. */
export async function runMoved([name = "", ...others]: readonly string[]): Promise<boolean> {
  const moved = MOVED.get(name);
  if (moved === undefined) return false;
  const main = new URL(`../../../../../tests/${moved.home}/dist/src/main.js`, import.meta.url);
  if (import.meta.url.includes("/packages/cli/dist/src/legacy/") && existsSync(main)) {
    const args = moved.isNamed ? [name, ...others] : others;
    process.argv = [process.execPath, fileURLToPath(main), ...args];
    await import(main.href);
  } else {
    const remedy = `run "npm run ${name}" in a clone of the repository`;
    await runProgram(`holdfast ${name}`, () =>
      Promise.reject(new UsageError(`This command is not part of the package: ${remedy}`)),
    );
  }
  return true;
}
