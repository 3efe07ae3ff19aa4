/**
 * The rare paths of the replica that only a simulation takes, and why each of them is legal. Don't
 * rename them: saved plans contain the names, and the random numbers of a point depend on its name.
 */

import type { Mark } from "./mark.ts";

export interface MaybePoint extends Mark {
  /** The highest frequency, out of 1,000, at which the cluster still makes visible progress. */
  readonly oftenMax: number;
}

/** `oftenMax` and meaning by name. Each point has exactly one place in the code. */
const POINTS: Readonly<Record<string, readonly [oftenMax: number, meaning: string]>> = {
  "apply: pause after an entry": [
    500,
    "A time slice may end anywhere, so that other work gets a turn.",
  ],
  "apply: rest after an entry": [50, "The state machine may be slow."],
  "apply: rest before a snapshot": [
    200,
    "Reading it may take long, and newer ones may replace it meanwhile.",
  ],
  "driver: carry out effects after a single input": [
    500,
    "A turn may have a single input, which then shares no write and no message.",
  ],
  "driver: find the disk busy with chunks": [20, "It may be far slower than the network."],
  "driver: lose a packet": [50, "A network may do that."],
  "driver: pack the log at once": [
    500,
    "Applied entries read the same whether or not they are packed.",
  ],
  "driver: send a packet twice": [200, "A network may do that."],
  "driver: tell of a durable write a turn later": [
    500,
    "The disk may be a little slower, and report several writes at once.",
  ],
  "driver: tick before the deadline": [500, "An early tick is harmless."],
  "sessions: open one that ends soon": [
    500,
    "A client chooses how long its session lasts without use.",
  ],
  "snapshots: a chunk for a peer can't be read": [
    20,
    "The snapshot may be replaced at any time. The transfer then starts again.",
  ],
  "snapshots: pause after a piece": [500, "Reading the state may take more turns."],
  "snapshots: send a checkpoint as one image": [250, "A restored backup is sent like that."],
  "snapshots: send a piece of one byte": [200, "Chunks may have any size except 0."],
  "snapshots: take long to check one": [
    200,
    "Reading it may take long, and the transfer may have ended by then.",
  ],
  "snapshots: take one that is not due": [50, "The application may request one at any time."],
  "wal: begin a segment early": [200, "The current one may be full."],
  "wal: begin a segment without the spare": [500, "It may not be ready yet."],
  "wal: close without a mark": [500, "The process may be killed after its last sync."],
  "wal: put off what nobody waits for": [
    500,
    "Old segments are removed, and a spare is prepared, after a later write.",
  ],
  "wal: remove a segment instead of using it again": [500, "There may be a spare already."],
  "wal: sync before all that waits is written": [500, "The rest goes into the next batch."],
};

/** Sorted by name. */
export const MAYBE_POINTS: readonly MaybePoint[] = Object.entries(POINTS).map(
  ([name, [oftenMax, meaning]]) => ({ name, meaning, oftenMax }),
);
