/** What all machines of a run returned for each command, and the answers to clients. */

import { callIn } from "@holdfast/library";
import type { Index, Term } from "@holdfast/raft";
import type { Moment } from "@holdfast/replica";
import { FirstSeen, type Seen } from "../clients/first-seen.ts";
import { Results, Successes } from "./calls.ts";

/** A value seen on one machine, as text. `by` names the machine, for example `node 2`. */
export interface Observed extends Seen {
  readonly value: string;
  /** Index of the snapshot that the machine was restored from; 0 for none. */
  readonly from: Index;
}

/** Two values that should be equal. */
export interface Difference {
  readonly kind: "results" | "states";
  readonly index: Index;
  readonly one: Observed;
  readonly other: Observed;
}

/** A command, or a time at which something has expired. */
export interface Applied {
  readonly index: Index;
  readonly term: Term;
  readonly time: number;
  readonly command: Uint8Array | undefined;
}

/** A command from the workload, and its encoding. */
export interface Asked {
  readonly command: unknown;
  readonly bytes: Uint8Array;
  /** Why its validator has refused the input. */
  readonly problem?: string | undefined;
}

export class RunRecord {
  readonly asked: Asked[] = [];
  readonly earlier: Results;
  readonly successes: Successes;
  /** By index, the last command that has run there. Without a call, it is a timer's command. */
  readonly ran: Map<Index, string> = new Map();
  /** Results in answers to clients, by index, converted to text on arrival. */
  readonly answers: Map<Index, string> = new Map();
  /** By index; undefined where the machine was given nothing. */
  readonly commands: (Applied | undefined)[] = [];
  readonly results: FirstSeen<Observed> = new FirstSeen();
  readonly states: FirstSeen<Observed> = new FirstSeen();
  /** Indexes of snapshots that replicas have restored. */
  readonly restored: Set<Index> = new Set();
  snapshots = 0;
  restores = 0;
  /** A machine has let commands be applied while its snapshot was read. */
  hasResumed = false;
  /** The first difference, and the first error that the user's code threw. */
  difference: Difference | undefined;
  thrown: unknown;
  /** The command that caused the failure, if there is one. */
  blamed: Index | undefined;

  constructor(earlier: Results = new Results(), successes: Successes = new Successes()) {
    this.earlier = earlier;
    this.successes = successes;
  }

  ask(asked: Asked): void {
    this.asked.push(asked);
    if (asked.problem !== undefined) this.successes.note(callIn(asked.command)[0], asked.problem);
  }

  applied(command: Uint8Array | undefined, { index, term, time }: Moment): void {
    this.commands[index] ??= { index, term, time, command };
  }

  /** Records a value. Returns the first difference of the run, if there is one by now. */
  compare(kind: Difference["kind"], index: Index, other: Observed): Difference | undefined {
    const one = this[kind].note(index, other);
    if (one !== undefined) this.difference ??= { kind, index, one, other };
    return this.difference;
  }
}
