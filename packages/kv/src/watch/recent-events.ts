/** The events that watches have read last, so that a change is copied once for all of them. */

import type { KeyValue } from "../response.ts";

export interface WatchEvent {
  readonly type: "put" | "delete";
  /** Of a deleted key only `key` and `modRevision` are set. */
  readonly kv: KeyValue;
  /** The key before this revision, if the request asks for it and it isn't compacted. */
  readonly prevKv: KeyValue | undefined;
}

/** Several batches. A watch that lags further behind the others makes its events again. */
const EVENTS_MAX = 1024;
const BYTES_MAX = 4 << 20;

export class RecentEvents {
  readonly #events = new Map<number, WatchEvent>();
  #bytes = 0;

  /** `id` may have belonged to a change of an earlier revision. */
  get(id: number, revision: number): WatchEvent | undefined {
    const event = this.#events.get(id);
    return event?.kv.modRevision === revision ? event : undefined;
  }

  add(id: number, event: WatchEvent): WatchEvent {
    if (this.#events.size >= EVENTS_MAX || this.#bytes > BYTES_MAX) this.clear();
    this.#events.set(id, event);
    this.#bytes += contentBytes(event);
    return event;
  }

  clear(): void {
    this.#events.clear();
    this.#bytes = 0;
  }
}

/** Of its key and its values. */
export function contentBytes({ kv, prevKv }: WatchEvent): number {
  return kv.key.length + kv.value.length + (prevKv?.value.length ?? 0);
}
