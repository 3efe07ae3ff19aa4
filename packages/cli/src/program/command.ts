/** Defines and runs commands. Other programs of this repository use it, too. */

import { framesOf, shown } from "@holdfast/node";
import { CliError, lineOf, UsageError } from "./cli-error.ts";
import { ignoreClosedPipes } from "./closed-pipes.ts";
import { describeFlags, type Flag, parseArguments, type Settings, valueIn } from "./flags.ts";
import { printError, printLine } from "./output.ts";
import { Refusals } from "./refusals.ts";

export interface Command {
  /** The command without flags: `holdfast serve`. */
  readonly call: string;
  /** One-line description for the list of commands. */
  readonly summary: string;
  readonly flags: readonly Flag[];
  /**
   * Placeholders for the arguments without a flag: `DIR`. All are required, except `[DIR]`. If the
   * last one ends in dots, there may be more of it.
   */
  readonly operands?: readonly string[];
  /** Example command lines for the help text. */
  readonly examples: readonly string[];
  /**
   * Resolves with the exit code. Throws `CliError` for failures that a one-line message explains.
   */
  run(settings: Settings, operands: readonly string[]): Promise<number>;
  /** Runs a command line in the syntax of another program. Undefined if it is not one. */
  runForeign?(argv: readonly string[]): Promise<number> | undefined;
}

/** Runs a command and resolves with its exit code. Throws `UsageError` for unknown flags. */
export async function runCommand(command: Command, argv: string[]): Promise<number> {
  const foreign = command.runForeign?.(argv);
  if (foreign !== undefined) return await foreign;
  const { settings, operands } = parseArguments(command.call, command.flags, argv);
  if (settings.has("help")) {
    printLine(helpFor(command));
    return 0;
  }
  checkOperands(command, operands);
  const { operands: names = [] } = command;
  const read = operands.map((text, at) => {
    const name = names[at] ?? names.at(-1) ?? "";
    return valueIn(name, name, text);
  });
  return await command.run(settings, read);
}

function checkOperands({ call, operands: names = [] }: Command, given: readonly string[]): void {
  const missing = names.filter((name) => !name.startsWith("["))[given.length];
  if (missing !== undefined) throw new UsageError(`${missing} is missing; see ${call} --help`);
  const unexpected = names.at(-1)?.endsWith("...") === true ? undefined : given[names.length];
  if (unexpected === undefined) return;
  throw new UsageError(`Unexpected argument ${shown(unexpected)}; see ${call} --help`);
}

/** Help text of a command, with its flags and examples. */
export function helpFor({ call, summary, flags, operands = [], examples }: Command): string {
  return [
    `usage: ${[call, ...operands].join(" ")} [FLAGS]`,
    "",
    summary,
    "",
    describeFlags(flags),
    "",
    "examples:",
    ...examples.map((example) => `  ${example}`),
  ].join("\n");
}

/** Runs `main` and exits with its exit code. Prints one line if it fails. */
export async function runProgram(call: string, main: () => Promise<number>): Promise<void> {
  ignoreClosedPipes();
  const exitCode = await main().catch((error: unknown) => reportFailure(error, call));
  // Exit once all output is written, even if there are open handles.
  process.stdout.write("", () => process.exit(exitCode));
}

/** Prints a failure, with a line for each refused setting, and returns the exit code. */
export function reportFailure(error: unknown, call: string): number {
  const isExpected = error instanceof CliError;
  for (const one of error instanceof Refusals ? error.errors : [error]) {
    printError(`${call.replace(/ --$/, "")}: ${lineOf(one)}${isExpected ? "" : framesOf(one)}`);
  }
  return isExpected ? error.exitCode : 1;
}
