/**
 * Sends many events to a client in several packets. A revision can delete 100,000 keys, and
 * encoding or decoding them at once would block the event loop on both sides. Layout:
 * docs/internals/client-protocol.md.
 */

import type { StoreEvents } from "@holdfast/library";

const PART_EVENTS = 2000;

/** The client asks for each part, so other work gets turns between them. */
export async function* inParts(items: AsyncIterable<StoreEvents>): AsyncGenerator<object, void> {
  for await (const item of items) {
    const { events, revision } = item;
    if (events.length <= PART_EVENTS) {
      yield item;
      continue;
    }
    for (let offset = 0; offset < events.length; offset += PART_EVENTS) {
      const end = offset + PART_EVENTS;
      yield { events: events.slice(offset, end), revision, offset, hasMore: end < events.length };
    }
  }
}
