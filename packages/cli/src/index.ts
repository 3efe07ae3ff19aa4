/** What the other packages of this repository use. `packages/holdfast` says what users get. */

export { CliError, EXIT_FAILED, UsageError } from "./program/cli-error.ts";
export { type Command, runCommand, runProgram } from "./program/command.ts";
export { type Flag, parseFlags, type Settings, wholeNumber } from "./program/flags.ts";
export { printError, printLine } from "./program/output.ts";
export { watchForStop } from "./program/stop-signal.ts";
