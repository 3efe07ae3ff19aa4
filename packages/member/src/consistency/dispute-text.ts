/**
 * What callers and operators read about a dispute: what differs, which members have acknowledged
 * what, and the command that ends it. Web frameworks send errors to their clients, so the text has
 * no address and no path.
 */

import type { NodeId } from "@holdfast/raft";
import { listed, numberOf } from "@holdfast/replica";
import { CAUSES } from "./difference.ts";
import type { Dispute } from "./disputes.ts";
import type { AccountEntry, DisputeEntry } from "./ledger-entries.ts";

/** The members that had the same hashes at the check which has shown the dispute. */
type Side = readonly AccountEntry[];

/** Commands that the text names for one side. */
const COMMANDS_MAX = 4;
const REJOIN =
  "the store is too large to copy, so stop each member that has the wrong one, move its " +
  "directory away, and start it again";

/**
 * The predicate of a sentence about this member. `accounts` is absent until the log has the
 * dispute. Any of `everyone` may have acknowledged a write, so no state is recommended before all
 * have reported.
 */
export function disputeText(
  { finding, accounts }: Pick<Dispute, "finding"> & Partial<Dispute>,
  everyone: readonly NodeId[],
  isStoreTooLarge: boolean,
): string {
  const { part, subject, check } = finding;
  const members = everyone.length > 0 ? everyone : finding.members;
  const sides = sidesOf([...(accounts?.values() ?? [])]);
  const silent = members.filter((id) => accounts?.has(id) !== true);
  const what = part === "store" ? "keys, locks or the state machine" : "the state machine";
  const facts = [
    `serves no call of ${what}, because members differ in ${subject} (entry ${check})`,
    ...sides.map((side) => describe(side, finding)),
    ...(silent.length > 0 ? [`${listed(silent)} ${have(silent)} not given details yet`] : []),
  ].join("; ");
  if (part === "store") return `${facts}; ${isStoreTooLarge ? REJOIN : choice("store")}`;
  const best = everyone.length > 0 && silent.length === 0 ? bestOf(sides) : undefined;
  return `${facts}; halt any rollout, ${best ? keeping(best) : choice("state")}, and then fix the cause: ${CAUSES}`;
}

function sidesOf(accounts: readonly AccountEntry[]): readonly Side[] {
  const sides = new Map<unknown, AccountEntry[]>();
  for (const one of accounts.toSorted((a, b) => numberOf(a.member) - numberOf(b.member))) {
    const key = one.hash ?? one;
    sides.set(key, [...(sides.get(key) ?? []), one]);
  }
  return [...sides.values()];
}

function describe(side: Side, { part }: DisputeEntry): string {
  const ids = side.map(({ member }) => member);
  const who = `${listed(ids)} ${have(ids)}`;
  if (part === "store") return `${who} ${ids.length > 1 ? "equal stores" : "a store of its own"}`;
  const lost = side
    .filter(({ hasChanged, file }) => hasChanged || file === undefined)
    .map(whereabouts)
    .join("");
  const restarted = side.filter(({ counts }) => counts === undefined).map(({ member }) => member);
  const before = "may have acknowledged commands before a restart";
  if (restarted.length === side.length) return `${listed(ids)} ${before}${lost}`;
  const failed = Math.max(...side.map(({ counts }) => counts?.failed ?? 0));
  const commands = failed === 1 ? "1 command was" : `${failed} commands were`;
  const failures = failed === 0 ? "" : `, and ${commands} refused or failed there`;
  const rest = restarted.length === 0 ? "" : ` (${listed(restarted)} ${before})`;
  return `${who} acknowledged ${callsOf(side)} since the last agreement${failures}${rest}${lost}`;
}

function whereabouts({ member, file, hasChanged }: AccountEntry): string {
  if (!hasChanged)
    return `, and ${listed([member])} has not saved that state, so an adoption may destroy it`;
  const where = file === undefined ? "no longer has that state" : `has that state in ${file}`;
  return `, and ${listed([member])} ${where}`;
}

function callsOf(side: Side): string {
  const sums = new Map<string, number>();
  for (const [name, count] of side.flatMap(({ counts }) => [...(counts?.acknowledged ?? [])]))
    sums.set(name, (sums.get(name) ?? 0) + count);
  const calls = Array.from(sums, ([name, count]) => {
    const noun = count === 1 ? "call" : "calls";
    return name === "" ? `${count} resent ${noun}` : `${count} ${noun} of ${JSON.stringify(name)}`;
  });
  if (calls.length > COMMANDS_MAX) calls.splice(COMMANDS_MAX, calls.length, "...");
  return calls.join(", ") || "no command";
}

/** The side that may have acknowledged commands, unless there are several or none. */
function bestOf(sides: readonly Side[]): Side | undefined {
  const [first, second] = sides.filter((side) =>
    side.some(({ counts }) => counts?.acknowledged.size !== 0),
  );
  return second === undefined ? first : undefined;
}

/** A member whose replay has differed no longer has the state from which it has answered. */
function keeping(side: Side): string {
  const source = side.find(({ hasChanged }) => !hasChanged) ?? side.find(({ file }) => file);
  const id = numberOf((source ?? side[0])?.member ?? 0);
  const file = source?.hasChanged ? ` --file ${source.file}` : "";
  const first = source === undefined ? `start member ${id} with its earlier code, ` : "";
  return `${first}keep what was acknowledged with \`holdfast member adopt ${id}${file}\``;
}

function choice(part: string): string {
  return `choose the ${part} to keep with \`holdfast member adopt ID\``;
}

function have({ length }: readonly unknown[]): string {
  return length > 1 ? "have" : "has";
}
