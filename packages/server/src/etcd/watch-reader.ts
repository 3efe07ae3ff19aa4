/** Reads the events of one watch in whole revisions, which clients rely on. */

import type { WatchEvent } from "@holdfast/kv";
import type { OpenWatch, Overtaken } from "@holdfast/member/internal";
import type { KvService } from "../service/kv-service.ts";
import { storeError } from "../service/rpc-error.ts";
import { pairBytes, spanBytes } from "./kv-protobuf.ts";

/** All events up to `revision` that weren't read before. */
export interface Revisions {
  readonly events: readonly WatchEvent[];
  readonly revision: number;
  readonly bytes: number;
  readonly hasMore: boolean;
}

/** A revision with more than this is not kept in memory. */
const LONG_BYTES = 1 << 20;

export class WatchReader {
  readonly watch: OpenWatch;
  readonly #service: KvService;
  /** Events that were read, but whose revision may have more. */
  #begun: WatchEvent[] = [];
  #begunBytes = 0;

  constructor(service: KvService, watch: OpenWatch) {
    this.#service = service;
    this.watch = watch;
  }

  /** It holds events, so it should be read again before other watches are. */
  get isInRevision(): boolean {
    return this.#begun.length > 0;
  }

  get heldBytes(): number {
    return this.#begunBytes;
  }

  /** The next revision, if that must be read with `readLong`. */
  get longRevision(): number | undefined {
    const revision = this.#begun[0]?.kv.modRevision;
    const isOne = revision === this.#begun.at(-1)?.kv.modRevision;
    return isOne && this.#begunBytes > LONG_BYTES ? revision : undefined;
  }

  read(): Revisions | Overtaken {
    const batch = this.watch.readNow();
    if ("compactedRevision" in batch) return batch;
    const { revision, hasMore } = batch;
    let { events } = batch;
    if (this.isInRevision || batch.isPartial) {
      const all = [...this.#begun, ...events];
      const whole = all.findLastIndex(({ kv }) => kv.modRevision <= revision) + 1;
      events = all.slice(0, whole);
      this.#keep(all.slice(whole));
    }
    return { events, revision, bytes: bytesOf(events), hasMore };
  }

  /** Throws `RpcError` if the rest is compacted before it has been read. */
  *readLong(revision: number): Generator<WatchEvent, void> {
    yield* this.#begun;
    this.#keep([]);
    for (;;) {
      const batch = this.watch.readNow();
      if ("compactedRevision" in batch) throw storeError("compacted");
      yield* batch.events.filter(({ kv }) => kv.modRevision === revision);
      if (batch.revision < revision) continue;
      this.#keep(batch.events.filter(({ kv }) => kv.modRevision > revision));
      return;
    }
  }

  /** What `readLong` will yield, in bytes. Undefined if only this watch can still read it. */
  async measure(revision: number): Promise<number | undefined> {
    const { store } = this.#service;
    const { request } = this.watch;
    // A new watch may start at the compacted revision, but doesn't get its previous values.
    if (request.prevKv === true && revision <= store.local.compactedRevision) return undefined;
    const scout = store.openWatch({ ...request, startRevision: revision });
    try {
      for (let bytes = 0; ; ) {
        const batch = await scout.read();
        if ("compactedRevision" in batch) return undefined;
        bytes += bytesOf(batch.events.filter(({ kv }) => kv.modRevision === revision));
        if (batch.revision >= revision) return bytes;
      }
    } finally {
      scout.close();
    }
  }

  #keep(events: WatchEvent[]): void {
    this.#begun = events;
    this.#begunBytes = bytesOf(events);
  }
}

/** Exactly what an event takes in a response. */
export function eventBytes({ type, kv, prevKv }: WatchEvent): number {
  return spanBytes((type === "delete" ? 2 : 0) + pairBytes(kv) + (prevKv ? pairBytes(prevKv) : 0));
}

export function bytesOf(events: readonly WatchEvent[]): number {
  return events.reduce((sum, event) => sum + eventBytes(event), 0);
}
