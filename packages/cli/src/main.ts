#!/usr/bin/env node
/** The `holdfast` program: runs the command given on the command line. */

import { readFileSync } from "node:fs";
import { UsageError } from "./cli-error.ts";
import { type Command, helpFor, runCommand, runProgram } from "./command.ts";
import { snapshotRestore, snapshotSave } from "./commands/backup.ts";
import { cluster } from "./commands/cluster.ts";
import {
  memberAdd,
  memberAdopt,
  memberLead,
  memberList,
  memberRemove,
  memberReplace,
} from "./commands/member.ts";
import { page } from "./commands/page.ts";
import { recover } from "./commands/recover.ts";
import { serve } from "./commands/serve.ts";
import { snapshotInspect, snapshotVerify } from "./commands/snapshot.ts";
import { status } from "./commands/status.ts";
import { walDump, walInspect, walVerify } from "./commands/wal.ts";
import { printLine } from "./output.ts";

const COMMANDS: readonly Command[] = [
  cluster,
  page,
  serve,
  status,
  walInspect,
  walVerify,
  walDump,
  snapshotInspect,
  snapshotVerify,
  snapshotSave,
  snapshotRestore,
  recover,
  memberList,
  memberAdd,
  memberRemove,
  memberReplace,
  memberLead,
  memberAdopt,
];

async function main(words: string[]): Promise<number> {
  switch (words[0]) {
    case undefined:
      throw new UsageError("A command is missing; see holdfast help");
    case "help":
    case "--help":
    case "-h":
      printLine(words[1] === undefined ? overview() : helpFor(find(words.slice(1))));
      return 0;
    case "--version":
      printLine(version());
      return 0;
    default: {
      const command = find(words);
      return await runCommand(command, words.slice(wordsOf(command).length));
    }
  }
}

/** The command that these words begin with. Throws `UsageError`. */
function find(words: readonly string[]): Command {
  const command = known(words);
  if (command !== undefined) return command;
  const [name] = words;
  const next = COMMANDS.map(wordsOf).flatMap(([first, second]) =>
    first === name && second !== undefined ? [second] : [],
  );
  if (next.length === 0) throw new UsageError(`Unknown command ${name}; see holdfast help`);
  throw new UsageError(`After ${name} comes one of ${next.join(", ")}; see holdfast help`);
}

function known(words: readonly string[]): Command | undefined {
  return COMMANDS.find((command) => wordsOf(command).every((word, at) => word === words[at]));
}

/** The words after `holdfast`. */
function wordsOf({ call }: Command): readonly string[] {
  return call.split(" ").slice(1);
}

/** List of all commands. */
function overview(): string {
  const rows = [
    ...COMMANDS,
    { call: "holdfast help COMMAND", summary: "Show the flags of a command, with examples" },
    { call: "holdfast --version", summary: "Show the version" },
  ];
  const width = Math.max(...rows.map(({ call }) => call.length));
  const lines = rows.map(({ call, summary }) => `  ${call.padEnd(width)}  ${summary}`);
  return ["usage: holdfast COMMAND [FLAGS]", "", ...lines].join("\n");
}

function version(): string {
  const manifest = readFileSync(new URL("../../package.json", import.meta.url), "utf8");
  return (JSON.parse(manifest) as { readonly version: string }).version;
}

const words = process.argv.slice(2);
await runProgram(known(words)?.call ?? "holdfast", () => main(words));
