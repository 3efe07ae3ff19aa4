/** `holdfast marks`: the tasks of `once` that count as done, and how to forget them. */

import { type DoneTask, forgetMarks, markKeys, readMarks, shown, storeOf } from "@holdfast/node";
import { CliError, UsageError } from "../program/cli-error.ts";
import type { Command } from "../program/command.ts";
import { jsonOf } from "../program/json.ts";
import { cell, printLine, table } from "../program/output.ts";
import { CLIENT_FLAGS, withClient } from "../remote/client.ts";
import { counted } from "./jobs.ts";

export const marks: Command = {
  call: "holdfast marks",
  summary: "Show the tasks of once that count as done",
  operands: ["[PREFIX]"],
  flags: CLIENT_FLAGS,
  examples: ["holdfast marks", "holdfast marks order: --json"],
  async run(settings, [prefix = ""]) {
    const all: DoneTask[] = [];
    await withClient(settings, async (client, limits) => {
      for await (const page of readMarks(storeOf(client), prefix, limits)) all.push(...page);
    });
    printLine(settings.has("json") ? jsonOf(all) : textOf(all, prefix));
    return 0;
  },
};

export const marksForget: Command = {
  call: "holdfast marks forget",
  summary: "Forget that the tasks of once whose names begin with PREFIX are done",
  operands: ["[PREFIX]"],
  flags: [
    { name: "all", help: "All tasks, instead of PREFIX" },
    { name: "yes", help: "Go ahead; without it, the command only counts them" },
    ...CLIENT_FLAGS,
  ],
  examples: ["holdfast marks forget order:2029- --yes"],
  async run(settings, [prefix = ""]) {
    // An empty prefix may come from a variable that isn't set.
    if (settings.has("all") !== (prefix === ""))
      throw new UsageError("Give either a PREFIX that isn't empty, or --all");
    const forgotten = await withClient(settings, async (client, limits) => {
      const store = storeOf(client);
      if (settings.has("yes")) return await forgetMarks(store, prefix, limits);
      const { count } = await store.range({ ...markKeys(prefix), countOnly: true }, limits);
      const effect = `${counted(count, "task")} would run again at the next call of once`;
      throw new CliError(`Nothing was changed. ${effect}: to forget them, add --yes`);
    });
    const text = `Forgot ${counted(forgotten, "task")}. The next call of once runs each again.`;
    printLine(settings.has("json") ? jsonOf({ forgotten }) : text);
    return 0;
  },
};

function textOf(all: readonly DoneTask[], prefix: string): string {
  const which = prefix === "" ? "" : ` whose name begins with ${shown(prefix)}`;
  if (all.length === 0) return `No task of once${which} counts as done.`;
  const rows = all.map(({ name, holder, isPermanent }) => [
    cell(name),
    isPermanent ? "never" : "with its lease",
    cell(holder),
  ]);
  return table(["name", "expires", "process"], rows);
}
