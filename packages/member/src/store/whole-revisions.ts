/**
 * Reads a watch for a program or a client, in whole revisions. A reader gets one item per turn or
 * round trip, in which a writer can commit megabytes. So items grow while the reader is fast and
 * still behind, and thousands of slow readers hold only a small one each.
 */

import type { StoreEvents, Turns } from "@holdfast/cluster/internal";
import type { WatchBatch, WatchEvent } from "@holdfast/kv";
import { EMPTY } from "@holdfast/raft/internal";
import type { Signal } from "@holdfast/replica";
import type { Barrier } from "../consistency/quarantine.ts";
import type { OpenWatch } from "./open-watch.ts";

/** The window is the number of batches in an item. A batch with a large value counts as several. */
const WINDOW_MAX = 32;
const BATCH_BYTES = 1 << 16;
/** A reader that asks for the next item within this time is fast. */
const FAST_MS = 1000;

/** Ends when the signal fires, or a compaction has overtaken the watch. Waits at `barrier`. */
export async function* wholeRevisions(
  watch: OpenWatch,
  turns: Turns,
  signal: Signal,
  barrier?: Barrier,
): AsyncGenerator<StoreEvents, void> {
  const events: WatchEvent[] = [];
  let window = 1;
  while (!signal.aborted) {
    const batch = await readWhenOpen(() => readInto(events, watch, window), turns, signal, barrier);
    if (batch === undefined) return;
    const { revision, hasMore } = batch;
    // A large revision takes several batches, and some of them may have no events.
    const isWhole = (events.at(-1)?.kv.modRevision ?? 0) <= revision;
    const whole = isWhole
      ? events.length
      : events.findIndex((one) => one.kv.modRevision > revision);
    if (isWhole || whole > 0) {
      const yieldedAt = turns.clock.now();
      yield { events: events.splice(0, whole), revision };
      const isGrowing = hasMore && turns.clock.now() - yieldedAt < FAST_MS;
      window = isGrowing ? Math.min(2 * window, WINDOW_MAX) : Math.ceil(window / 2);
    } else {
      // This revision may just fit into a packet, but not together with the next ones.
      window = 1;
    }
    await watch.waitForChange(signal);
  }
}

/** Resolves with undefined when the signal fires. */
async function readWhenOpen<T>(
  read: () => T,
  turns: Turns,
  signal: Signal,
  barrier: Barrier | undefined,
): Promise<T | undefined> {
  while (!signal.aborted) {
    const done = await turns.run(() => (barrier?.why === undefined ? [read()] : []));
    if (done.length > 0) return done[0];
    await barrier?.wait(turns.clock, signal);
  }
  return undefined;
}

/** Returns the last batch; undefined if the watch is overtaken. */
function readInto(events: WatchEvent[], watch: OpenWatch, window: number): WatchBatch | undefined {
  for (let left = window; ; ) {
    const batch = watch.readNow();
    if ("compactedRevision" in batch) return undefined;
    let bytes = 0;
    for (const event of batch.events) {
      events.push(withoutOldValue(event));
      bytes += event.kv.value.length;
    }
    left -= Math.max(1, bytes / BATCH_BYTES);
    if (left <= 0 || !batch.hasMore) return batch;
  }
}

/** Nothing needs it, and it would double what is sent to a client. */
function withoutOldValue(event: WatchEvent): WatchEvent {
  return event.prevKv ? { ...event, prevKv: { ...event.prevKv, value: EMPTY } } : event;
}
