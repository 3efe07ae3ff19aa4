/** The interface of a server under test, modeled on that of the course. */

import type { Index, NodeId, Term } from "@holdfast/raft";
import type { SleepingClock } from "@holdfast/virtual";
import type { CallPort } from "./call-port.ts";

/** The result of `start`: the position of the command if it commits. */
export interface Started {
  readonly index: Index;
  readonly term: Term;
  readonly isLeader: boolean;
}

/** A server from one start to the next. */
export interface CourseServer {
  /** Returns at once. Refuses the command if this server doesn't lead. */
  start(command: Uint8Array): Started;
  state(): { readonly term: Term; readonly isLeader: boolean };
  /** Size of the log that a restart would read, in bytes. */
  logBytes(): number;
  /** Stops the server without waiting. It is not used afterwards. */
  kill(): void;
}

/**
 * Receives committed entries, like the course's unbuffered channel. A call returns when the entry
 * has been read.
 */
export interface Consumer {
  /**
   * May return a snapshot of everything up to `index`. The server must accept it before it delivers
   * the next entry, while this call is still being handled.
   */
  command(index: Index, command: Uint8Array): Uint8Array | undefined;
  snapshot(index: Index, snapshot: Uint8Array): void;
}

/** The disk of a server. It survives crashes. */
export interface CourseStore {
  /** A power loss. Returns a new disk with what survives. Writes to the old one have no effect. */
  cut(): CourseStore;
}

export interface Launch {
  readonly id: NodeId;
  readonly servers: readonly NodeId[];
  /** Number of this start of the server, from 1. */
  readonly life: number;
  readonly port: CallPort;
  readonly store: CourseStore;
  readonly clock: SleepingClock;
  readonly consumer: Consumer;
  /** Seed for this start. */
  readonly random: number;
  /** Called when the server fails, which ends the scenario. */
  readonly onFailure: (error: Error) => void;
  /** Prints a line of narration. */
  readonly print: (text: string) => void;
}

/** Creates the servers under test. */
export interface ServerFactory {
  newStore(id: NodeId, random: number, clock: SleepingClock): CourseStore;
  /** Resolves when the server has read its disk and delivered its snapshot. */
  launch(launch: Launch): Promise<CourseServer>;
}
