/** `holdfast locks`: who holds locks, leaderships and semaphores, and who waits for them. */

import { type HeldName, type NameClaim, readHeldNames, storeOf } from "holdfast/internal";
import type { Command } from "../program/command.ts";
import { jsonOf } from "../program/json.ts";
import { cell, printLine, table } from "../program/output.ts";
import { CLIENT_FLAGS, withClient } from "../remote/client.ts";

export const locks: Command = {
  call: "holdfast locks",
  summary: "Show locks, leaders and semaphores, with holders, fencing tokens and waiters",
  operands: ["[PREFIX]"],
  flags: CLIENT_FLAGS,
  examples: ["holdfast locks", "holdfast locks order: --json"],
  async run(settings, [prefix = ""]) {
    const names = await withClient(settings, (client, limits) =>
      readHeldNames(storeOf(client), prefix, limits),
    );
    const header = ["name", "kind", "state", "holder", "token", "lease"];
    printLine(settings.has("json") ? jsonOf(names) : table(header, names.flatMap(rowsOf)));
    return 0;
  },
};

/** One for each holder and each waiter. */
function rowsOf({ name, kind, permits, holders, waiters }: HeldName): (readonly string[])[] {
  const what = kind === "semaphore" ? `${kind}(${permits})` : kind;
  const row = (state: string, { holder, token, lease }: NameClaim): readonly string[] =>
    [name, what, state, holder || "-", String(token), lease].map(cell);
  return [...holders.map((one) => row("holds", one)), ...waiters.map((one) => row("waits", one))];
}
