/** The port to the replicated store. It is the same on members and clients. */

import type {
  Command,
  CommandResponse,
  RangeRequest,
  RangeResponse,
  WatchBatch,
  WatchRequest,
} from "@holdfast/kv";
import type { Clock, Signal } from "@holdfast/replica";
import { TIMEOUT_MS } from "@holdfast/replica/internal";

/** The store as recipes use it. Once it is closed, all calls reject with `NotDone`, `closed`. */
export interface StorePort {
  /** The default time limit of a call that begins now, in ms. Default 5000. */
  readonly timeoutMs?: number;
  /**
   * Carries out a command once, however often the connection breaks. Rejects with `NotDone` or
   * `Unknown`. If the store refuses the command, that is the response. Commands should reach the
   * log in the order of the calls; recipes are only slower if they don't.
   */
  execute(command: Command, options?: StoreCallOptions): Promise<CommandResponse>;
  /** Reads what was committed before the call, or something newer. Rejects with `NotDone`. */
  range(request: KeysRequest, options?: RangeOptions): Promise<RangeAnswer>;
  /**
   * Reports events in order, each revision whole, and goes on after lost connections. Ends when the
   * signal fires, and when the history that is needed next was compacted: then read the keys again.
   * Otherwise it rejects. Without `startRevision` it starts at this call, not at the first `next`.
   * `prevKv` may lack its value.
   */
  watch(request: WatchRequest, signal: Signal): AsyncIterable<StoreEvents>;
}

export interface StoreCallOptions {
  /** Ends the wait, and the tries if the command was not sent yet. */
  readonly signal?: Signal;
  /**
   * How long to wait for the response, and to try again after failures that may pass, in ms.
   * Default 5000. Infinity: until the signal fires.
   */
  readonly timeoutMs?: number;
}

export interface KeysRequest extends RangeRequest {
  /** Keys without a positive lease may be left out. Old members return them all the same. */
  readonly onlyLeased?: boolean;
}

export interface RangeOptions extends StoreCallOptions {
  /** Larger keys and values are refused as `too-large`, before all of them have been read. */
  readonly bytesMax?: number;
}

/** `revision` is that of the store when the keys were read. */
export interface RangeAnswer extends RangeResponse {
  readonly revision: number;
  /** What was committed when the read reached the leader. Old members don't say it. */
  readonly readRevision?: number;
}

/** `revision` is the last one that is complete. There may be no events. */
export type StoreEvents = Pick<WatchBatch, "events" | "revision">;

/** Options for all requests of a call that begins now: `timeoutMs` is always what is left. */
export function limitsOf(
  clock: Clock,
  store: StorePort,
  { signal, timeoutMs = store.timeoutMs ?? TIMEOUT_MS }: StoreCallOptions,
): StoreCallOptions {
  const endsAt = clock.now() + timeoutMs;
  return {
    ...(signal && { signal }),
    get timeoutMs() {
      return Math.max(0, endsAt - clock.now());
    },
  };
}
