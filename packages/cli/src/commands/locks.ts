/** `holdfast locks`: who holds locks, leaderships and semaphores, and who waits for them. */

import {
  callAt,
  duration,
  type HeldName,
  type LockAges,
  type NameClaim,
  readHeldNames,
  storeOf,
} from "@holdfast/node";
import type { Command } from "../program/command.ts";
import { jsonOf } from "../program/json.ts";
import { cell, printLine, table } from "../program/output.ts";
import { CLIENT_FLAGS, withClient } from "../remote/client.ts";
import { clusterAccess } from "../remote/cluster-flags.ts";

const AGES_MS = 2000;

export const locks: Command = {
  call: "holdfast locks",
  summary: "Show locks, leaders and semaphores, with holders, fencing tokens and waiters",
  operands: ["[PREFIX]"],
  flags: CLIENT_FLAGS,
  examples: ["holdfast locks", "holdfast locks order: --json"],
  async run(settings, [prefix = ""]) {
    const names = await withClient(settings, async (client, limits) => {
      const held = await readHeldNames(storeOf(client), prefix, limits);
      const { member = "" } = client.status();
      const asked = callAt(member, { call: "lock-ages", prefix }, clusterAccess(settings), AGES_MS);
      // The ages are an extra, so the list is shown even if the member doesn't give them.
      return asked.then(
        (ages) => withAges(held, ages as LockAges),
        () => held,
      );
    });
    printLine(settings.has("json") ? jsonOf(names) : tableOf(names));
    return 0;
  },
};

/** A holder or waiter that the member hasn't noticed yet has the age 0. */
function withAges(names: readonly HeldName[], ages: LockAges): readonly HeldName[] {
  const known = new Map(ages.map(([token, holds, ageMs]) => [`${token} ${holds}`, ageMs]));
  const aged = (claims: readonly NameClaim[], holds: boolean): readonly NameClaim[] =>
    claims.map((one) => ({ ...one, ageMs: known.get(`${one.token} ${holds}`) ?? 0 }));
  return names.map((one) => ({
    ...one,
    holders: aged(one.holders, true),
    waiters: aged(one.waiters, false),
  }));
}

/** Scripts take the lease from the end of a line, so only a terminal gets the column of ages. */
function tableOf(names: readonly HeldName[]): string {
  const header = ["name", "kind", "state", "holder", "token", "lease"];
  if (process.stdout.isTTY) header.push("for at least");
  const rows = names.flatMap(rowsOf).map((row) => row.slice(0, header.length));
  return table(header, rows);
}

/** One for each holder and each waiter. */
function rowsOf({ name, kind, permits, holders, waiters }: HeldName): (readonly string[])[] {
  const what = kind === "semaphore" ? `${kind}(${permits})` : kind;
  const row = (state: string, { holder, token, lease, ageMs }: NameClaim): readonly string[] =>
    [
      name,
      what,
      state,
      holder || "-",
      String(token),
      lease,
      ageMs === undefined ? "-" : duration(ageMs, Math.floor),
    ].map(cell);
  return [...holders.map((one) => row("holds", one)), ...waiters.map((one) => row("waits", one))];
}
