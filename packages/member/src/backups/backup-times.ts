/**
 * When backups are due. Each member has a slot in the interval, by the wall clock, so that members
 * take turns and a restart doesn't put a backup off.
 */

import type { Members, NodeId } from "@holdfast/raft";
import type { Clock } from "@holdfast/replica";
import { backoffMs, numberOf, numbersOf } from "@holdfast/replica";

/** The place of a member among all, from 0. */
export interface Turn {
  readonly place: number;
  readonly members: number;
}

/** Between the members that are overdue at a common start. Short, as they may soon end again. */
const OVERDUE_GAP_MS = 1000;
/** A slot that comes within this share of the interval after a backup is left out. */
const TOO_SOON = 0.1;
const RETRY_MS = 2500;
const RETRY_MS_MAX = 600_000;

export function turnOf({ voters, learners }: Members, self: NodeId): Turn {
  const numbers = new Set(numbersOf([...voters, ...learners, self]));
  const place = [...numbers].filter((number) => number < numberOf(self)).length;
  return { place, members: numbers.size };
}

/** The date of the member's next slot after a backup at `date`. */
export function slotAfter(date: number, everyMs: number, turn: Turn): number {
  return slotFrom(date + TOO_SOON * everyMs, everyMs, turn);
}

/** The wait of a member that finds at its start that a backup is due. */
export function overdueMs(date: number, everyMs: number, turn: Turn): number {
  if (turn.members === 1) return 0;
  return slotFrom(date, Math.min(everyMs, turn.members * OVERDUE_GAP_MS), turn) - date;
}

/** The wait after this many failures in a row. */
export function retryMs(clock: Clock, failures: number): number {
  return backoffMs(clock, RETRY_MS, RETRY_MS_MAX, failures);
}

function slotFrom(date: number, everyMs: number, { place, members }: Turn): number {
  const offsetMs = Math.floor((everyMs * place) / members);
  return Math.ceil((date - offsetMs) / everyMs) * everyMs + offsetMs;
}
