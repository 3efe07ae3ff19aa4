/** The record of a run, from which its hints, its story and its picture are made. */

import { TraceHash } from "@holdfast/virtual";
import type { Action, Body, Detail, Goroutine, Origin } from "../subject.ts";
import type { Plan } from "./plan.ts";

/** What has come of a plan. */
export interface Run {
  /** The plan without relative moves, and without the moves after a failure. */
  readonly plan: Plan;
  /** A run that exhausts its steps has no verdict. */
  readonly verdict: "passed" | "failed" | "none";
  readonly failure: Failure | undefined;
  readonly events: readonly RunEvent[];
  readonly steps: number;
  /** The goroutines of each server, if the run is watched and makes no progress. */
  readonly waiting: readonly (readonly Goroutine[])[];
  /** If a scenario has stalled: how many seeds were tried, and how many of them stall. */
  readonly sample?: { readonly stalls: number; readonly seeds: number };
}

/** A promise of the lab's interface that doesn't hold. */
export interface Failure {
  readonly check:
    | "Election Safety"
    | "State Machine Safety"
    | "Index from Start"
    | "Order on applyCh"
    | "Snapshot"
    | "Panic"
    | "No progress";
  readonly text: string;
  /** The events that contradict each other, in their order. A stall has none. */
  readonly witnesses: readonly RunEvent[];
  /** Only the stall of a scenario has this. */
  readonly demand?: Demand;
}

/** The time, in ms, during which a scenario has waited for progress, and the connected servers. */
export interface Demand {
  readonly since: number;
  readonly until: number;
  readonly servers: readonly number[];
}

/** An RPC, which all its events share. */
export interface Call {
  readonly id: number;
  readonly from: number;
  readonly to: number;
  readonly method: string;
  readonly args: Body;
  readonly sentAt: number;
  reply?: Body;
  repliedAt?: number;
}

/** What a server or the world does. */
export type Happening =
  | Exclude<Action, { kind: "call" | "reply" }>
  | Detail
  /** A call passes these stages in order. `lost` ends it at any stage. */
  | { kind: "send" | "receive" | "reply" | "return" | "lost"; call: Call }
  | { kind: "partition"; side: readonly number[] }
  | { kind: "restart" | "early-timeout" | "calm" }
  /** The action of a move is done, and its wait begins. */
  | { kind: "moved" };

interface Moment {
  /** The time in ms. */
  readonly at: number;
  /** The server, or `WORLD`. */
  readonly on: number;
  /** An input and its outputs have the same step. */
  readonly step: number;
}

/** A happening with its time and place. */
export type RunEvent = Happening & Origin & Moment;

/** The events of some kinds. */
export type EventOf<Kind extends RunEvent["kind"]> = RunEvent & { readonly kind: Kind };

/** Takes the place of a server in an event that concerns all of them. */
export const WORLD = -1;

const UNHASHED_KINDS = new Set(["fields", "save", "offer", "print"]);
const UNHASHED_FIELDS = new Set(["line", "goroutine", "stack", "message"]);

/** Hashes what has happened. Neither watching a run nor adding prints changes the hash. */
export function hashOf({ events }: Run): string {
  const hash = new TraceHash();
  for (const event of events) {
    if (UNHASHED_KINDS.has(event.kind)) continue;
    for (const [name, value] of Object.entries(event)) {
      if (!UNHASHED_FIELDS.has(name)) hash.note(JSON.stringify(value));
    }
  }
  return hash.digest();
}
