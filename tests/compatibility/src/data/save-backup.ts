/**
 * Takes a backup in the writer's process. A busy host takes seconds to start the `holdfast`
 * command, and the timers and TTLs that a backup must hold would end meanwhile.
 */

import type { Command } from "@holdfast/cli";

const MAIN = import.meta.resolve("@holdfast/cli/main");
const { COMMANDS } = await import(new URL("commands/all.js", MAIN).href);
const { runCommand } = await import(new URL("program/command.js", MAIN).href);
const SAVE: Command = COMMANDS.find(({ call }: Command) => call === "holdfast snapshot save");

/** Runs `holdfast snapshot save`. `flag` names the member, such as `--peer=HOST:PORT`. */
export async function saveBackup(file: string, flag: string): Promise<void> {
  await runCommand(SAVE, [file, flag]);
}
