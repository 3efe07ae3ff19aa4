/** `holdfast activate`: switches the cluster to a version of the machine that waits for it. */

import { shown } from "@holdfast/node";
import { UsageError } from "../program/cli-error.ts";
import type { Command } from "../program/command.ts";
import { printLine } from "../program/output.ts";
import { CLIENT_FLAGS, withClient } from "../remote/client.ts";

export const activate: Command = {
  call: "holdfast activate",
  summary: "Switch to a new version of the application's state machine; this can't be undone",
  operands: ["VERSION"],
  flags: CLIENT_FLAGS,
  examples: ["holdfast activate 2"],
  async run(settings, [text = ""]) {
    if (!/^[1-9]\d*$/.test(text)) {
      throw new UsageError(`The version must be a whole number, 1 or more, got ${shown(text)}`);
    }
    const running = Number(text);
    await withClient(settings, (client, limits) => client.activate(running, limits));
    if (settings.has("json")) printLine(JSON.stringify({ running }));
    else printLine(`The cluster runs version ${running} of the machine.`);
    return 0;
  },
};
