/** `holdfast wal`: shows and checks the log of a node that isn't running. */

import { openDryDisk, userOf } from "@holdfast/node";
import type { Entry } from "@holdfast/raft";
import { surveyLog } from "@holdfast/replica";
import { examineSetAside } from "../directory/set-aside.ts";
import { changing, checkStoreDir, readStoreDir, requireIdle } from "../directory/store-dir.ts";
import {
  diagnosis,
  membersText,
  rangeText,
  setAsideReport,
  storeReport,
} from "../directory/store-report.ts";
import { CliError, EXIT_FAILED, lineOf } from "../program/cli-error.ts";
import type { Command } from "../program/command.ts";
import { wholeNumber } from "../program/flags.ts";
import { printable, printError, printLine, printLines } from "../program/output.ts";

export const walInspect: Command = {
  call: "holdfast wal inspect",
  summary: "Show what the directory of a member holds, and whether the member could start with it",
  operands: ["DIR"],
  flags: [],
  examples: ["holdfast wal inspect data/1"],
  async run(_settings, [dir = ""]) {
    const found = await readStoreDir(dir);
    const { user, examined } = found;
    if (user !== undefined && examined.problems.length > 0) throw changing(dir, user);
    if (user !== undefined)
      printLine(`The member is running (${user}), so this may have changed:\n`);
    printLine(storeReport(dir, found));
    const setAside = await examineSetAside(dir);
    if (setAside !== undefined) printLine(`\n${setAsideReport(dir, setAside)}`);
    return examined.problems.length > 0 ? EXIT_FAILED : 0;
  },
};

export const walVerify: Command = {
  call: "holdfast wal verify",
  summary: "Read every byte of a member's log and snapshots; fails if there is damage",
  operands: ["DIR"],
  flags: [],
  examples: ["holdfast wal verify data/1"],
  async run(_settings, [dir = ""]) {
    // The last writes of a running node can look like damage.
    await requireIdle(dir);
    const found = await readStoreDir(dir);
    const { examined, user } = found;
    if (user !== undefined) throw changing(dir, user);
    const { problems } = examined;
    const print = problems.length > 0 ? printError : printLine;
    print(diagnosis(dir, found));
    return problems.length > 0 ? EXIT_FAILED : 0;
  },
};

export const walDump: Command = {
  call: "holdfast wal dump",
  summary: "Print the entries in the log of a member, one per line: index, term, kind, command",
  operands: ["DIR"],
  flags: [
    { name: "from", value: "INDEX", help: "First entry (default: the first in the log)" },
    { name: "to", value: "INDEX", help: "Last entry (default: the last in the log)" },
    { name: "json", help: "Print a line of JSON per entry, with the command in base64" },
  ],
  examples: ["holdfast wal dump data/1 --from 1000 --to 1010", "holdfast wal dump data/1 --json"],
  async run(settings, [dir = ""]) {
    const limits = { min: 1, max: Number.MAX_SAFE_INTEGER };
    const from = wholeNumber(settings, "from", { ...limits, fallback: 1 });
    const to = wholeNumber(settings, "to", { ...limits, fallback: limits.max });
    checkStoreDir(dir);
    const { log, problem } = await surveyLog(await openDryDisk(dir), undefined);
    const fail = async (error: unknown): Promise<never> => {
      const user = await userOf(dir);
      throw user === undefined ? new CliError(lineOf(error)) : changing(dir, user);
    };
    const print = settings.has("json") ? jsonOf : textOf;
    const count = await printLines(log?.entries.between(from, to) ?? [], print).catch(fail);
    if (problem !== undefined) await fail(problem);
    if (count === 0) throw new CliError(`${dir} has no such entry: its log has ${rangeText(log)}`);
    return 0;
  },
};

/** `12 3 command set x`: the fields that people search for come first. */
function textOf({ index, term, kind, data, members }: Entry): string {
  const content = members === undefined ? printable(data) : membersText(members);
  return `${index} ${term} ${kind} ${content}`.trimEnd();
}

function jsonOf({ data, ...entry }: Entry): string {
  return JSON.stringify({ ...entry, data: Buffer.from(data).toString("base64") });
}
