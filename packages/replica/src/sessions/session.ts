/** The state of one session (thesis §6.3). */

import type { Index, Term } from "@holdfast/raft";
import type { SerialMap } from "../pending/serial-map.ts";

export interface Session {
  /** Its client, and which of the client's sessions it is. */
  readonly client: number;
  readonly nth: number;
  /** The session ends when it wasn't used for this long, in ms of log time. */
  readonly ttlMs: number;
  /** The log time of its last command. */
  usedAt: number;
  /** The client has the answers to all lower numbers. */
  floor: number;
  /** By number. */
  readonly answers: SerialMap<Kept>;
  /** Size of the results in them. */
  resultBytes: number;
}

/** The answer to a command that was applied or settled. */
export interface Kept {
  /** Where it was applied; index and term are 0 if it was settled before that. */
  readonly index: Index;
  readonly term: Term;
  /** The encoded result; undefined if there is none. */
  result: Uint8Array | undefined;
}
