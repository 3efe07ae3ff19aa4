/** The way from a program to its cluster: through a member in the same process, or as a client. */

import type { Signal } from "@holdfast/replica";
import type { FailureCounts } from "./failed-calls.ts";
import type { StorePort } from "./store-port.ts";
import type { CallShare } from "./waiting/call-memory.ts";
import type { CallOptions } from "./waiting/deadline.ts";

/** What the handle of a cluster needs. It is the same on members and clients. */
export interface ClusterPort {
  readonly application: ApplicationPort;
  readonly store: StorePort;
  /** The handle counts its failed calls here. */
  readonly failedCalls?: FailureCounts | undefined;
  /** The handle has begun to close, so its last calls have only a few seconds left. */
  readonly beginClosing?: (() => void) | undefined;
  /** Passes on what the cluster needs of this process, within `graceMs`. Never rejects. */
  readonly handOver?: ((graceMs: number) => Promise<void>) | undefined;
}

/**
 * The declared machine, as commands and queries by name. Answers are bytes for `readAnswer`, also
 * if the machine has refused. Calls throw or reject with `ValueError` if an input can't be sent.
 */
export interface ApplicationPort {
  /** The cluster runs this version of the machine, or a higher one. 0 while none is known. */
  readonly runningVersion: number;
  /** Brings `runningVersion` up to date. Rejects with `NotDone`. */
  askVersion(options: CallOptions): Promise<void>;
  /**
   * Runs a command once, however often the connection breaks. Rejects with `NotDone` or `Unknown`.
   */
  run(name: string, input: unknown, options: PortCallOptions): Promise<Uint8Array>;
  /** Switches the cluster to this version. Rejects with `Refused`, `NotDone` or `Unknown`. */
  activate(version: number, options: CallOptions): Promise<void>;
  /** Asks a query of the newest state. Rejects with `NotDone`. */
  ask(name: string, input: unknown, options: PortCallOptions): Promise<Uint8Array>;
  /**
   * Yields the answer to a query, and again each time that it has changed. Changes that follow each
   * other quickly may be joined. Goes on after lost connections, and ends when the signal fires.
   */
  watch(
    name: string,
    input: unknown,
    signal: Signal | undefined,
    caller?: Caller,
  ): AsyncIterable<Uint8Array>;
}

/** What a member needs to run a validator for a caller in the same process. A client ignores it. */
export interface Caller {
  /** Calls `run` in the asynchronous context of the call. */
  readonly inContext?: (<T>(run: () => T) => T) | undefined;
}

export interface PortCallOptions extends CallOptions, Caller {
  /** The command is refused unless this key of the store still exists when it is applied. */
  readonly holder?: Holder;
  /** Only for a command. */
  readonly idempotency?: KeyTerms | undefined;
  /** Gets the size of the input, before the port keeps a copy of it. That may throw `NotDone`. */
  readonly share?: Pick<CallShare, "take"> | undefined;
}

/** The option `idempotency` of a call, once it has been checked. */
export interface KeyTerms {
  readonly key: string;
  readonly scope: string;
  readonly rememberMs: number;
}

/** The key of a lease in the store, and the revision that has created it. */
export interface Holder {
  readonly key: Uint8Array;
  readonly token: number;
}
