/** Runs the command given on the command line, and exits with its code. */

import { shown, warnOfVariables } from "@holdfast/node";
import { COMMANDS } from "./commands/all.ts";
import { UsageError } from "./program/cli-error.ts";
import { type Command, helpFor, reportFailure, runCommand, runProgram } from "./program/command.ts";
import { printError, printLine } from "./program/output.ts";
import { ETCD_PEER_VARIABLES } from "./remote/etcd-variables.ts";
import { isNamedEtcd } from "./serve/etcd/etcd-command.ts";

async function main(words: string[]): Promise<number> {
  switch (words[0]) {
    case undefined:
      throw new UsageError("A command is missing; see holdfast help");
    case "help":
    case "--help":
    case "-h":
      printLine(helpOn(words.slice(1)));
      return 0;
    default: {
      if (words[1] === "--help" || words[1] === "-h") return await main(["help", words[0]]);
      const command = find(words);
      // A server checks its variables together with its flags.
      if (words[0] !== "serve" && words[0] !== "cluster") {
        warnOfVariables((line) => printError(`${command.call}: ${line}`), ETCD_PEER_VARIABLES);
      }
      return await runCommand(command, words.slice(wordsOf(command).length));
    }
  }
}

/** The command that these words begin with. Throws `UsageError`. */
function find(words: readonly string[]): Command {
  const command = known(words);
  if (command !== undefined) return command;
  const [name = ""] = words;
  const next = groupOf(name).map((one) => wordsOf(one)[1]);
  if (next.length === 0) throw new UsageError(`Unknown command ${shown(name)}; see holdfast help`);
  throw new UsageError(`After ${name} comes one of ${next.join(", ")}; see holdfast help`);
}

/** `jobs run` comes after `jobs`. */
function known(words: readonly string[]): Command | undefined {
  return COMMANDS.findLast((command) => wordsOf(command).every((word, at) => word === words[at]));
}

/** The words after `holdfast`. */
function wordsOf({ call }: Command): readonly string[] {
  return call.split(" ").slice(1);
}

/** The commands whose first word is `name`, such as `member`. */
function groupOf(name: string | undefined): readonly Command[] {
  return COMMANDS.filter((command) => wordsOf(command)[0] === name);
}

/** Help on all commands, on a group, or on one. Throws `UsageError`. */
function helpOn(words: readonly string[]): string {
  const help = {
    call: "holdfast help COMMAND",
    summary: "Show the flags of a command, with examples",
  };
  if (words.length === 0) {
    return overview([
      ...COMMANDS,
      help,
      { call: "holdfast --version", summary: "Show the version" },
    ]);
  }
  const group = groupOf(words[0]);
  if (words.length > 1 || group.length <= 1) return helpFor(find(words));
  const [own, all] = [known(words), overview([...group, help])];
  return own === undefined ? all : `${helpFor(own)}\n\n${all}`;
}

function overview(rows: readonly Pick<Command, "call" | "summary">[]): string {
  const width = Math.max(...rows.map(({ call }) => call.length));
  const lines = rows.map(({ call, summary }) => `  ${call.padEnd(width)}  ${summary}`);
  return ["usage: holdfast COMMAND [FLAGS]", "", ...lines].join("\n");
}

const words = [...(isNamedEtcd() ? ["serve"] : []), ...process.argv.slice(2)];
const call = known(words)?.call ?? "holdfast";
// Node would print the message as it is, and that of a machine may quote its users.
process.on("uncaughtException", (error) => {
  // The file of a machine may have a handler of its own, which then decides.
  if (process.listenerCount("uncaughtException") === 1) process.exit(reportFailure(error, call));
});
await runProgram(call, () => main(words));
