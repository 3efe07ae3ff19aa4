/** What locks, jobs and maps get from their host. */

import type { Clock, Signal, Timer } from "@holdfast/replica";
import type { LeaseSignal } from "./abort-signal.ts";
import type { Coworker } from "./coworkers/coworker.ts";
import type { FailedCalls } from "./failed-calls.ts";
import type { Observe } from "./machine/machine-events.ts";
import type { StorePort } from "./store-port.ts";
import type { CallMemory } from "./waiting/call-memory.ts";
import type { CallOptions } from "./waiting/deadline.ts";
import type { WorkMemory } from "./waiting/work-memory.ts";

/** What recipes need of the platform. */
export interface Platform {
  readonly store: StorePort;
  readonly clock: Clock;
  /** The wall clock, in ms. While the machine sleeps, it goes on and `clock` may stand still. */
  readonly date: () => number;
  readonly createController: () => {
    readonly signal: LeaseSignal;
    abort(reason: unknown): void;
  };
  /** Returns a random number of 63 bits, above 0. */
  readonly drawLeaseId: () => bigint;
  /** From `drawLeaseId`, if the host notes it for the next process (locks-14). */
  readonly firstLeaseId?: bigint;
  /** The name of this process, for people who look at the keys in the store. */
  readonly holder: string;
  /** The memory that unfinished lists, maps and watches may take together. Default: no limit. */
  readonly listBytesMax?: number;
  /** Bounds the writes, commands and queries in flight. Default: no limit. */
  readonly callMemory?: CallMemory;
  /** Holds a write back until the handle has passed on the commands that were called before. */
  readonly commands?: { after<T>(options: CallOptions, send: () => Promise<T>): Promise<T> };
  /** Bounds the locks, jobs and schedules. Default: no limit. */
  readonly workMemory?: WorkMemory;
  /** Logs what no call can reject with, such as the error of a scheduled task. Never throws. */
  readonly observe?: Observe;
  /** Counts a lease that its holder has lost, for the metrics. Never throws. */
  readonly onLeaseLost?: (id: bigint, name: string) => void;
  /**
   * Called before the first lease is asked for, and with the answer to each grant or renewal,
   * before a holder relies on it. Never throws.
   */
  readonly onLeasesKept?: () => void;
  /** Renews held leases while the event loop is blocked (locks-19). Default: nothing does. */
  readonly leaseThread?: LeaseThread;
  /** Set for a worker of `share`. */
  readonly coworker?: Coworker;
  /**
   * Shows the tasks of this handle's schedules to the other handles of this process, until `ended`
   * fires. The result tells whether one of those has had the schedule since before this handle was
   * opened, and has different code.
   */
  readonly shareTasks?: (
    byName: ReadonlyMap<string, readonly { readonly code: object }[]>,
    ended: Signal,
  ) => (name: string, task: object) => boolean;
  readonly failures?: FailedCalls;
  /** Logs a routine event at the level `debug`. Never throws. */
  readonly debug?: (event: string, text: string) => void;
  /** The same at the level `info`. */
  readonly info?: (event: string, text: string) => void;
  /** Calls `run` outside of the caller's asynchronous context. Default: it stays there. */
  readonly detach?: <T>(run: () => T) => T;
  /**
   * Calls `run` once nothing else can happen at this moment, which only a test cluster can tell.
   * There it replaces the pause in which others may act, so that schedules are exactly on time.
   */
  readonly whenSettled?: (run: () => void) => Timer;
  /** Calls `run` when the process exits, unless that was canceled. */
  readonly atExit?: (run: () => void) => Timer;
  /** Called during `close` if tasks are still working. Undefined if no other member is left. */
  readonly openStandIn?: () => Promise<StandIn | undefined>;
}

/** The thread that runs a `BlockRenewer` for one handle. No method throws. */
export interface LeaseThread {
  /**
   * Starts the thread if necessary, and keeps its list of members current. Returns false if there
   * is no thread, or no member outside of this process. It is called often.
   */
  prepare(): boolean;
  /** Adds a buffer of the handle's `LeaseTable`. It is called only after `prepare` was true. */
  share(buffer: SharedArrayBuffer): void;
  close(): void;
}

/** A connection that outlasts the handle. Neither it nor its timers keep the process alive. */
export interface StandIn {
  readonly store: StorePort;
  readonly clock: Clock;
  close(): Promise<void>;
}

export function detached<T>({ detach }: Platform, run: () => T): T {
  return detach === undefined ? run() : detach(run);
}
