/**
 * What a replica tells its operator if it misses other replicas. A replica can't know its platform,
 * so each text has a way out that exists on all of them. `test/discovery-advice.test.ts` follows
 * each piece of advice, including those in `obstacles.ts`.
 */

import type { Members } from "@holdfast/raft";
import { isMajority, votersOf } from "@holdfast/raft";
import { listed } from "@holdfast/replica";
import { DRAWN_MIN, SEATS } from "../survey/numbers.ts";
import type { Who } from "../survey/who.ts";

/** Member 1 may only be late, or be down with its data, so no other replica takes its place. */
const WITHOUT_FIRST =
  "if the platform has no such replica, restart the replicas with HOLDFAST_ID set to 1, 2, 3 " +
  "and so on, or restart all of them without HOLDFAST_ID";

/** The refusal of `holdfast init` (discovery-7). */
export const ONLY_FIRST_FOUNDS: string =
  "among numbered replicas only member 1 founds a cluster: run the command in the replica whose " +
  `name ends in -0; ${WITHOUT_FIRST}`;

interface Waiting {
  readonly name: string;
  readonly own: Who;
  readonly neighbors: readonly Who[];
  /** Some replica may have a backup to restore. */
  readonly hasBackups: boolean;
  /** Why the backups of this replica forbid an empty cluster. */
  readonly veto: string | undefined;
  readonly initCommand?: (address: string) => string;
}

/** What an empty replica without an obstacle waits for, as the predicate of a sentence. */
export function foundingAdvice(waiting: Waiting): string {
  const { name, own, neighbors, hasBackups, veto, initCommand = () => "holdfast init" } = waiting;
  const all = [own, ...neighbors];
  const none = `finds no cluster among the replicas of ${name}`;
  if (all.every(({ number }) => number >= DRAWN_MIN)) {
    const when = hasBackups ? "to restore the newest backup" : "if this is a new deployment";
    return `${none}: ${when}, run \`${initCommand(own.address)}\` once, in one replica`;
  }
  const missing = SEATS.filter((seat) => all.every(({ number }) => number !== seat));
  if (missing.length === 0) return veto ?? `${none}, and waits for ${listed(SEATS)} to found one`;
  const waits = `${none}, and waits for ${listed(missing)}`;
  const first = all.find(({ number }) => number === 1);
  if (first === undefined) {
    return `${waits}: start member 1, the replica whose name ends in -0; ${WITHOUT_FIRST}`;
  }
  const command = initCommand(first.address);
  return `${waits}: to start a new cluster with fewer, run \`${command}\` once, in member 1`;
}

/** The refusal of `holdfast init` if only the replica at `address` has backups. */
export function backupsElsewhere(own: Who, address: string | undefined): string {
  const there = own.number >= DRAWN_MIN ? "run the command there, or " : "";
  const copy = "copy the newest backup to this one, which needs backup.restore too, and try again";
  return `the replica at ${address} has backups: ${there}${copy}`;
}

/** A clause about the voters that a majority lacks. Undefined if enough of them are there. */
export function missedVoters(
  members: Members,
  isThere: (id: number) => boolean,
): string | undefined {
  const missed = votersOf(members).filter((id) => !isThere(id));
  if (missed.length === 0 || isMajority(members, isThere)) return undefined;
  return (
    `misses ${listed(missed)} for a majority: bring the missing replicas back with their volumes, ` +
    "even if they were scaled away; only if the volumes are lost, use `holdfast recover`"
  );
}
