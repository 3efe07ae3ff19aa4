/** `holdfast ask` and `holdfast do`: the queries and commands of the application's machine. */

import { buffer } from "node:stream/consumers";
import { inspect } from "node:util";
import { type Idempotency, type MachineNames, shown } from "@holdfast/node";
import { CliError, lineOf, UsageError } from "../program/cli-error.ts";
import type { Command } from "../program/command.ts";
import { type Flag, type Settings, wholeNumber } from "../program/flags.ts";
import { jsonOf } from "../program/json.ts";
import { decodeInput, parseInput } from "../program/json-input.ts";
import { harmless, printLine, table } from "../program/output.ts";
import { mayHavePipedInput, receivesPipedInput } from "../program/piped-input.ts";
import { CLIENT_FLAGS, withClient } from "../remote/client.ts";
import { readMachine } from "../remote/read-machine.ts";

const IN_FULL = { depth: null, maxArrayLength: null, maxStringLength: null };
const STRINGS_AND_NUMBERS = /"(?:[^"\\]|\\.)*"|\d[\d.e+-]*/gi;

const KEY_FLAGS: readonly Flag[] = [
  { name: "idempotency-key", value: "KEY", help: "Run the command only once for this key" },
  { name: "scope", value: "KEY", help: "The scope of that key, such as a customer" },
  { name: "remember-ms", value: "MS", help: "How long to remember that key; required with it" },
];
/** A hundred years. */
const REMEMBER_MS_MAX = 3_155_760_000_000;

export const ask: Command = {
  call: "holdfast ask",
  summary: "Ask a query of the application's state machine, or list the queries",
  operands: ["[NAME]", "[JSON]"],
  flags: CLIENT_FLAGS,
  examples: ["holdfast ask", "holdfast ask total", `holdfast ask balance '"ann"' --json`],
  run: (settings, [name, json]) =>
    name === undefined ? list(settings, "queries") : call(settings, "ask", name, json),
};

export const doCommand: Command = {
  call: "holdfast do",
  summary: "Run a command of the application's state machine, or list the commands",
  operands: ["[NAME]", "[JSON]"],
  flags: [...KEY_FLAGS, ...CLIENT_FLAGS],
  examples: [
    "holdfast do",
    `holdfast do deposit '{"name":"ann","amount":20}'`,
    "holdfast do setPrices - < prices.json",
    `holdfast do refund '"order 7"' --idempotency-key ticket-42 --remember-ms 86400000`,
  ],
  run: (settings, [name, json]) =>
    name === undefined ? list(settings, "commands") : call(settings, "do", name, json),
};

/** As for any client, the member validates the input, and a session applies a command only once. */
async function call(
  settings: Settings,
  verb: "ask" | "do",
  name: string,
  operand: string | undefined,
): Promise<number> {
  const idempotency = idempotencyIn(settings);
  const mayIgnoreData = verb === "do" && operand === undefined && mayHavePipedInput();
  if (mayIgnoreData && (await requiresInput(settings, name)) && (await receivesPipedInput())) {
    const problem = `${shown(name)} would run without the data on standard input`;
    throw new UsageError(`${problem}: add - to pass that data, or < /dev/null to pass no input`);
  }
  const json = operand === "-" ? decodeInput(await buffer(process.stdin)) : operand;
  const input = json === undefined ? undefined : parseInput(json);
  if (verb === "do" && json !== undefined) checkDigits(json);
  const answer = await withClient(
    settings,
    async (client, limits) => client.with({ ...limits, idempotency })[verb][name]?.(input),
    { [verb === "do" ? "commands" : "queries"]: { [name]: () => undefined } },
  ).catch((cause: Error) => {
    if (operand !== undefined || Object(cause.cause).code !== "INVALID_INPUT") throw cause;
    const remedy = "give the input as JSON, or add - to read it from standard input";
    throw new CliError(`${lineOf(cause)}; ${remedy}`, { cause });
  });
  if (settings.has("json")) printLine(jsonOf(answer));
  else if (verb === "ask" || answer !== undefined) {
    printLine(harmless(typeof answer === "string" ? answer : inspect(answer, IN_FULL)));
  }
  return 0;
}

/** Throws `UsageError`. */
function idempotencyIn(settings: Settings): Idempotency | undefined {
  const key = settings.get("idempotency-key");
  if (key !== undefined) {
    const rememberMs = wholeNumber(settings, "remember-ms", { min: 1, max: REMEMBER_MS_MAX });
    return { key, scope: settings.get("scope"), rememberMs };
  }
  const stray = KEY_FLAGS.find(({ name }) => settings.has(name));
  if (stray !== undefined) throw new UsageError(`--${stray.name} needs --idempotency-key`);
  return undefined;
}

/** An unknown name counts as taking no input, so that the call itself reports the mistake. */
async function requiresInput(settings: Settings, name: string): Promise<boolean> {
  let isRequired = false;
  await readMachine<MachineNames>(settings, { call: "names" }, ({ commands }) => {
    const found = commands.find((one) => one.name === name);
    // A validator may supply a default, and otherwise refuses a missing input by itself.
    isRequired = found?.input === "required" && !found.hasValidator;
    return true;
  });
  return isRequired;
}

async function list(settings: Settings, kind: keyof MachineNames): Promise<number> {
  await readMachine<MachineNames>(settings, { call: "names" }, (names) => {
    const all = names[kind].map(({ name, hasValidator }) => ({ name, hasValidator }));
    const header = [kind === "commands" ? "command" : "query", "validator"];
    const rows = all.map(({ name, hasValidator }) => [name, hasValidator ? "yes" : "no"]);
    printLine(settings.has("json") ? jsonOf(all) : table(header, rows));
    return true;
  });
  return 0;
}

/** A long id that `JSON.parse` has rounded would name another record. Throws `UsageError`. */
function checkDigits(json: string): void {
  for (const [text] of json.matchAll(STRINGS_AND_NUMBERS)) {
    if (!/^\d+$/.test(text) || String(Number(text)) === text) continue;
    const remedy = "write it as text in double quotes, and let the validator convert it";
    throw new UsageError(`The number ${shown(text)} would become ${Number(text)}: ${remedy}`);
  }
}
