/**
 * Reads a watch in whole revisions, which callers rely on. The store returns a large revision in
 * several batches, and some of them may have no events.
 */

import type { Refusal, WatchEvent } from "@holdfast/kv";
import { pause, type StoreEvents, settles, type Turns } from "@holdfast/library";
import type { Clock, Signal } from "@holdfast/replica";
import { Backoff } from "@holdfast/replica";
import type { Barrier } from "../consistency/quarantine.ts";
import { type Paced, waitFor } from "../state/disk-values.ts";
import type { OpenWatch, Overtaken } from "./open-watch.ts";
import { accepted, storeRefused } from "./store-refused.ts";

/** All events up to `revision` that weren't read before. */
export interface Revisions extends StoreEvents {
  readonly bytes: number;
  readonly hasMore: boolean;
}

/** A reader that streams its responses doesn't keep a larger revision in memory. */
const LONG_BYTES = 1 << 20;
/** The window is the number of batches in an item. A batch with a large value counts as several. */
const WINDOW_MAX = 32;
const BATCH_BYTES = 1 << 16;
/** Beyond this, all windows are one batch. No watch waits, because other readers may be stuck. */
const AHEAD_BYTES_MAX = 32 << 20;
/** A consumer that asks for the next item within this time is fast. */
const FAST_MS = 1000;
/** The pause after a value couldn't be read. */
const RETRY_MS = 100;
const RETRY_MS_MAX = 10_000;

export class WatchReader {
  readonly watch: OpenWatch;
  /** The size of the events that were read, but whose revision may have more. */
  heldBytes = 0;
  readonly #bytesOf: (events: readonly WatchEvent[]) => number;
  #held: WatchEvent[] = [];

  constructor(watch: OpenWatch, bytesOf: (events: readonly WatchEvent[]) => number) {
    this.watch = watch;
    this.#bytesOf = bytesOf;
  }

  /** It holds events, so it should be read again before other watches are. */
  get isInRevision(): boolean {
    return this.#held.length > 0;
  }

  /** The next revision, if that should be read with `readLong`. */
  get longRevision(): number | undefined {
    const revision = this.#held[0]?.kv.modRevision;
    const isOne = revision === this.#held.at(-1)?.kv.modRevision;
    return isOne && this.heldBytes > LONG_BYTES ? revision : undefined;
  }

  read(): Revisions | Overtaken | Refusal {
    const batch = this.watch.readNow();
    if (!("events" in batch)) return batch;
    const { revision, hasMore } = batch;
    let { events } = batch;
    if (!this.isInRevision && !batch.isPartial) {
      return { events, revision, bytes: this.#bytesOf(events), hasMore };
    }
    this.#hold(events);
    const unfinished = this.#held.findIndex(({ kv }) => kv.modRevision > revision);
    events = this.#held.splice(0, unfinished < 0 ? this.#held.length : unfinished);
    const bytes = this.#bytesOf(events);
    this.heldBytes -= bytes;
    return { events, revision, bytes, hasMore };
  }

  /** Throws `StoreRefused` if the rest is compacted, or the caller loses its permission. */
  *readLong(revision: number): Paced<WatchEvent> {
    yield* this.#held;
    this.#held = [];
    this.heldBytes = 0;
    for (;;) {
      yield* waitFor(this.watch.arrival);
      const read = this.watch.readNow();
      if ("compactedRevision" in read) throw storeRefused("compacted");
      const batch = accepted(read);
      yield* batch.events.filter(({ kv }) => kv.modRevision === revision);
      if (batch.revision < revision) continue;
      this.#hold(batch.events.filter(({ kv }) => kv.modRevision > revision));
      return;
    }
  }

  #hold(events: readonly WatchEvent[]): void {
    // Not as arguments: there may be too many for a call.
    for (const event of events) this.#held.push(event);
    this.heldBytes += this.#bytesOf(events);
  }
}

/**
 * A consumer gets one item per turn or round trip, in which a writer can commit megabytes. So items
 * grow while it is fast and still behind, and thousands of slow ones hold only a small item each.
 * Waits while `barrier` is closed. Ends when the signal fires, or a compaction has overtaken the
 * watch. Throws `StoreRefused` once the caller may not read the keys. All watches of a member
 * share `ahead`, which has the sizes of their items of several batches.
 */
export async function* itemsOf(
  watch: OpenWatch,
  { turns, barrier }: { readonly turns: Turns; readonly barrier: Barrier },
  ahead: Map<OpenWatch, number>,
  signal: Signal,
): AsyncGenerator<StoreEvents, void> {
  const reader = new WatchReader(watch, valueBytes);
  const { clock } = turns;
  const backoff = new Backoff(clock, RETRY_MS, RETRY_MS_MAX);
  for (let window = 1; !signal.aborted; ) {
    // Thousands of watches may have ended while they waited for their turn.
    const read = await turns.run(() =>
      signal.aborted ? undefined : barrier.why === undefined && readWindow(reader, window, ahead),
    );
    if (read === undefined) return;
    if (read === false) await barrier.wait(clock, signal);
    // This revision may just fit into a packet, but not together with the next ones.
    else if (reader.isInRevision && read.events.length === 0) window = 1;
    else {
      const yieldedAt = clock.now();
      yield { events: read.events, revision: read.revision };
      ahead.delete(watch);
      const isGrowing = read.hasMore && clock.now() - yieldedAt < FAST_MS;
      window = isGrowing ? Math.min(2 * window, WINDOW_MAX) : Math.ceil(window / 2);
      await watch.waitForChange(signal);
    }
    if (watch.arrival !== undefined) await arrivalOrPause(watch.arrival, backoff, clock, signal);
  }
}

/** A value that can't be read only delays the watch, because another member may come to have it. */
async function arrivalOrPause(
  arrival: Promise<void>,
  backoff: Backoff,
  clock: Clock,
  signal: Signal,
): Promise<void> {
  const ended = arrival.then(
    () => backoff.reset(),
    () => pause(clock, backoff.next(), signal),
  );
  await settles(clock, ended, { signal });
}

/** Undefined if the watch is overtaken. */
function readWindow(reader: WatchReader, window: number, ahead: Map<OpenWatch, number>) {
  const events: WatchEvent[] = [];
  const isAhead = window > 1 && [...ahead.values()].reduce((a, b) => a + b, 0) < AHEAD_BYTES_MAX;
  for (let left = isAhead ? window : 1; ; ) {
    const heldBefore = reader.heldBytes;
    const read = reader.read();
    if ("compactedRevision" in read) return undefined;
    const { revision, hasMore, bytes, events: more } = accepted(read);
    for (const event of more) events.push(event);
    left -= Math.max(1, (bytes + reader.heldBytes - heldBefore) / BATCH_BYTES);
    if (left > 0 && hasMore && reader.watch.arrival === undefined) continue;
    if (isAhead && valueBytes(events) > BATCH_BYTES) ahead.set(reader.watch, valueBytes(events));
    return { events, revision, hasMore };
  }
}

/** The size of the new values. */
export function valueBytes(events: readonly WatchEvent[]): number {
  return events.reduce((sum, { kv }) => sum + kv.value.length, 0);
}
