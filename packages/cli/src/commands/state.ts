/** `holdfast state`: prints the application's state, which a member sends as chunks of JSON. */

import { type StateChunk, shown } from "@holdfast/node";
import { CliError, EXIT_NOT_FOUND, UsageError } from "../program/cli-error.ts";
import type { Command } from "../program/command.ts";
import { harmlessJson, printError, write } from "../program/output.ts";
import { CLIENT_FLAGS } from "../remote/client.ts";
import { readMachine } from "../remote/read-machine.ts";

/** `.name`, `["any text"]`, `['any text']` or `[7]`. */
const STEP = /\.([^.[\]"]+)|\.?\[("(?:[^"\\]|\\.)*")\]|\.?\['([^']*)'\]|\.?\[([^[\]"]+)\]/gsy;
const CHANGED =
  "Commands ran while this was printed, so its records are from different moments: " +
  "for a single moment, name a smaller part or ask a query";

export const state: Command = {
  call: "holdfast state",
  summary: "Print the state of the application's state machine, or a part of it, as JSON",
  operands: ["[PATH]"],
  flags: CLIENT_FLAGS,
  examples: [
    "holdfast state",
    "holdfast state accounts.ann",
    `holdfast state 'users["ann@example.com"].orders[0]' --json`,
  ],
  async run(settings, [path = ""]) {
    const request = { call: "state", path: stepsIn(path), isIndented: !settings.has("json") };
    let isMixed = false;
    let owner: number | undefined;
    try {
      await readMachine<StateChunk>(settings, request, ({ text, hasChanged, disputedBy }) => {
        isMixed = hasChanged;
        owner = disputedBy;
        return write(harmlessJson(text));
      });
    } catch (error) {
      if (!(error instanceof CliError) || Object(error.cause).reason !== "not-found") throw error;
      printError(`holdfast state: ${error.message}`);
      return EXIT_NOT_FOUND;
    }
    if ((await write("\n")) && isMixed) printError(`holdfast state: ${CHANGED}`);
    if (owner !== undefined) printError(`holdfast state: ${disputed(owner)}`);
    return 0;
  },
};

function disputed(id: number): string {
  return `This is the state of member ${id}, and the members differ: see holdfast status`;
}

/** The first dot is optional. Throws `UsageError`. */
function stepsIn(path: string): readonly (string | number)[] {
  const dotted = path.startsWith(".") ? path : `.${path}`;
  if (dotted === ".") return [];
  const steps = [...dotted.matchAll(STEP)];
  const rule = `The path must be like users.ann, 'orders[0]' or 'users["ann@example.com"]'`;
  const invalid = `${rule}, got ${shown(path)}`;
  if (steps.map(([text]) => text).join("") !== dotted) throw new UsageError(invalid);
  try {
    return steps.map(([, name, quoted, literal, bare = ""]) => {
      if (quoted !== undefined) return JSON.parse(quoted) as string;
      const isNumber = Number.isFinite(Number(bare)) && String(Number(bare)) === bare;
      return name ?? literal ?? (isNumber ? Number(bare) : bare);
    });
  } catch (cause) {
    throw new UsageError(invalid, { cause });
  }
}
