/** Loads the state machine of `holdfast serve --machine`. */

import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import type { Machine } from "holdfast";
import { shown } from "holdfast/internal";
import { CliError, lineOf } from "../program/cli-error.ts";

type AnyMachine = Machine<object, object, object>;

/** The default export, or else the newest exported machine. Rejects with `CliError`. */
export async function loadMachine(file: string): Promise<AnyMachine> {
  const name = `--machine ${shown(file)}`;
  if (!existsSync(file)) throw new CliError(`${name} doesn't exist in ${process.cwd()}`);
  const exported: Record<string, unknown> = await import(pathToFileURL(resolve(file)).href).catch(
    (cause: unknown) => {
      const isTypeScript = /\.[cm]?ts$/.test(file) && String(cause).includes("file extension");
      const why = isTypeScript ? "this Node runs no TypeScript: compile it first" : lineOf(cause);
      throw new CliError(`${name} can't be loaded: ${why}`, { cause });
    },
  );
  const { default: main } = exported;
  if (isMachine(main)) return main;
  // The default export of a CommonJS file has its named exports.
  const all = new Set(Object.values({ ...exported, ...(main as object) }).filter(isMachine));
  for (const { previous } of [...all]) all.delete(previous as AnyMachine);
  const [only, ...others] = all;
  if (only !== undefined && others.length === 0) return only;
  const problem = only === undefined ? "exports no machine" : "exports several machines";
  throw new CliError(`${name} ${problem}: write export default machine({ ... })`);
}

function isMachine(value: unknown): value is AnyMachine {
  return typeof value === "object" && value !== null && "state" in value && "commands" in value;
}
