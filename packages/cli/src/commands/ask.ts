/** `holdfast ask`: a query of the application's state machine. */

import { inspect } from "node:util";
import { shown } from "holdfast/internal";
import { UsageError } from "../program/cli-error.ts";
import type { Command } from "../program/command.ts";
import { jsonOf } from "../program/json.ts";
import { harmless, printLine } from "../program/output.ts";
import { CLIENT_FLAGS, withClient } from "../remote/client.ts";

const IN_FULL = { depth: null, maxArrayLength: null, maxStringLength: null };

export const ask: Command = {
  call: "holdfast ask",
  summary: "Ask a query of the application's state machine, with an input in JSON",
  operands: ["NAME", "[JSON]"],
  flags: CLIENT_FLAGS,
  examples: ["holdfast ask total", `holdfast ask balance '"ann"' --json`],
  async run(settings, [name = "", json]) {
    const input = json === undefined ? undefined : inputIn(json);
    const answer = await withClient(
      settings,
      async (client, limits) => client.with(limits).ask[name]?.(input),
      [name],
    );
    if (settings.has("json")) printLine(jsonOf(answer));
    else printLine(harmless(typeof answer === "string" ? answer : inspect(answer, IN_FULL)));
    return 0;
  },
};

function inputIn(json: string): unknown {
  try {
    return JSON.parse(json);
  } catch (cause) {
    const rule = `The input must be JSON, like 7, '"ann"' or '{"id":7}'`;
    throw new UsageError(`${rule}, got ${shown(json)}`, { cause });
  }
}
