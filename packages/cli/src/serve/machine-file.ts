/** Loads the state machine of `holdfast serve --machine`. */

import { existsSync } from "node:fs";
import { pathToFileURL } from "node:url";
import type { Machine } from "@holdfast/node";
import { framesOf, shown } from "@holdfast/node";
import { CliError, lineOf } from "../program/cli-error.ts";

type AnyMachine = Machine<object, object, object>;

/** Rejects with `CliError`. */
export async function loadMachine(file: string): Promise<AnyMachine> {
  const name = `--machine ${shown(file)}`;
  if (!existsSync(file)) throw new CliError(`${name} doesn't exist in ${process.cwd()}`);
  const exported = await load(file).catch((cause: unknown) => {
    const isTypeScript =
      /\.[cm]?ts$/.test(file) && Object(cause).code === "ERR_UNKNOWN_FILE_EXTENSION";
    const why = isTypeScript ? "this Node runs no TypeScript: compile it first" : lineOf(cause);
    throw new CliError(`${name} can't be loaded: ${why}`, { cause });
  });
  const machine = machineIn(exported, name);
  try {
    // `open` passes this error on as it is, and then it can't be told from those of the server.
    if (typeof machine.state === "function") machine.state();
  } catch (cause) {
    const why = lineOf(cause) + placeOf(cause);
    throw new CliError(`${name} has a state() that throws: ${why}`, { cause });
  }
  return machine;
}

function load(file: string): Promise<Record<string, unknown>> {
  return new Promise((resolve, reject) => {
    // Otherwise Node exits without a word when nothing is left that could end the wait.
    const onIdle = (): void => reject(new Error("a top-level await never settles"));
    process.once("beforeExit", onIdle);
    void import(pathToFileURL(file).href)
      .then(resolve, reject)
      .finally(() => process.off("beforeExit", onIdle));
  });
}

/** The first place in the stack that isn't in Node itself, for the end of a message. */
function placeOf(error: unknown): string {
  const frame = framesOf(error)
    .split("\n")
    .find((line) => /^ +at (?!.*\bnode:).*:\d+\)?$/.test(line));
  return frame === undefined ? "" : `, ${frame.trim()}`;
}

/** The default export, or else the newest exported machine. Throws `CliError`. */
function machineIn(exported: Record<string, unknown>, name: string): AnyMachine {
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
