/** What the parts of the replicas' program share, and the names of their checks. */

import { NotDone, Unknown } from "@holdfast/library";
import type { Member } from "@holdfast/member";
import type { Dice } from "@holdfast/sim";
import type { Judge } from "../../library/checks/judge.ts";
import type { Program } from "../../library/world/program.ts";
import type { DiscoveryCheck } from "../checks.ts";
import type { Instance } from "../instance.ts";
import type { Handle } from "./machine.ts";

/** A check that the library's world has too has the same name there. */
export const SERVICE_CHECKS = [
  "do: takes effect once",
  "do: NotDone and Refused change nothing",
  "ask: sees the newest state",
  "call: succeeds while all is well",
  "members: states are equal",
  "members: no false alarm",
  "restore: exactly the state of the backup",
  "lock: one holder at a time",
  "lock: a free name is granted",
  "tokens: never go back",
  "lease.signal: doesn't fire without a reason",
  "lease.signal: outlasts the loss of one member",
  "schedule: one run at a time",
  "schedule: a stored success never runs again",
  "schedule: only when due, and not for the past",
  "schedule: missed times as stated",
  "schedule: goes on, and takes over",
  "deploy: each replica becomes ready",
  "deploy: a new command waits for all members",
  "deploy: the new command runs",
  "deploy: the state is upgraded once",
  "format: it waits for all members",
  "format: it begins after the rollout",
  "format: the directory is raised first",
  "format: it never ends",
  "overload: a lease outlasts it",
  "overload: moves no vote",
  "priority: the best member leads",
  "KV: a read has the keys of its revision",
  "Cluster: lists the replicas",
  "access: keys",
] as const;

export type ServiceCheck = (typeof SERVICE_CHECKS)[number];
export type ServiceJudge = Judge<DiscoveryCheck | ServiceCheck>;

/** A replica whose member is open. */
export interface Caller {
  readonly instance: Instance;
  readonly program: Program;
  readonly dice: Dice;
  readonly member: Member;
  readonly cluster: Handle;
}

/** Resolves with the errors that any call may end with, and rejects with all others. */
export function outcomeOf<T>(call: Promise<T>): Promise<T | NotDone | Unknown> {
  return call.catch((error: unknown) => {
    if (error instanceof NotDone || error instanceof Unknown) return error;
    throw error;
  });
}
