/** The port to the replicated store. It is the same on members and clients. */

import type {
  Command,
  CommandResponse,
  RangeRequest,
  RangeResponse,
  WatchBatch,
  WatchRequest,
} from "@holdfast/kv";
import type { Signal } from "@holdfast/replica";
import type { CallOptions } from "./waiting/deadline.ts";

/** The store as recipes use it. Once it is closed, all calls reject with `NotDone`, `closed`. */
export interface StorePort {
  /** The default time limit of a call that begins now, in ms. Default 5000. */
  readonly timeoutMs?: number;
  /** @internal This member's disk takes no entries, so its calls may stop working at any moment. */
  readonly isDiskStalled?: boolean;
  /**
   * Carries out a command once, however often the connection breaks. Rejects with `NotDone` or
   * `Unknown`. If the store refuses the command, that is the response. A command with
   * `isOfProgram` keeps its place among its like and the application's commands. The others don't
   * wait for those. They should keep their own order, but recipes are only slower if they don't.
   */
  execute(command: Command, options?: CallOptions): Promise<CommandResponse>;
  /** Reads what was committed before the call, or something newer. Rejects with `NotDone`. */
  range(request: KeysRequest, options?: RangeOptions): Promise<RangeAnswer>;
  /**
   * Reports events in order, each revision whole, and goes on after lost connections. Ends when the
   * signal fires, and when the history that is needed next was compacted: then read the keys again.
   * Otherwise it rejects. Without `startRevision` it starts at this call, not at the first `next`.
   * `prevKv` may lack its value.
   */
  watch(request: EventsRequest, signal: Signal): AsyncIterable<StoreEvents>;
}

export interface KeysRequest extends RangeRequest {
  /** Keys without a positive lease may be left out. */
  readonly onlyLeased?: boolean;
  /**
   * The member may end the answer after a few megabytes, with at least one key and with `more`.
   */
  readonly isPage?: boolean;
  /** A member without a majority answers from its local copy. Clients have none. */
  readonly orLocal?: boolean;
}

export interface EventsRequest extends WatchRequest {
  /**
   * The program has asked for this watch, or for its map. A client's member limits these watches
   * separately from those that locks and schedules need.
   */
  readonly isOfProgram?: boolean;
}

export interface RangeOptions extends CallOptions {
  /** Larger keys and values are refused as `too-large`, before all of them have been read. */
  readonly bytesMax?: number;
}

/** `revision` is that of the store when the keys were read. */
export interface RangeAnswer extends RangeResponse {
  readonly revision: number;
  /** What was committed when the read reached the leader. */
  readonly readRevision?: number;
  /** Only for the keys of jobs: the cluster format at the read. */
  readonly format?: number;
}

/** `revision` is the last one that is complete. There may be no events. */
export type StoreEvents = Pick<WatchBatch, "events" | "revision">;
