/** `GET /events`: the events of a node as server-sent events. */

import { type EventLog, HIDDEN_EVENTS } from "@holdfast/node";
import type { Signal } from "@holdfast/replica";
import type { StreamedResponse } from "./response-writer.ts";

/** Events are sent in chunks of about this length. */
const CHUNK_LENGTH = 16 * 1024;

/** Interval of comment lines, so that both ends notice a lost connection. */
const HEARTBEAT_MS = 5000;

/** Sends the events after `lastEventId`, then each new one, until `signal` is aborted. */
export function eventStream(
  events: EventLog,
  lastEventId: string | undefined,
  signal: Signal,
  heartbeatMs: number = HEARTBEAT_MS,
): StreamedResponse {
  return {
    ...EVENT_STREAM,
    chunks: textOf(events, events.placeAfter(lastEventId), signal, heartbeatMs),
  };
}

/** What all streams of server-sent events have in common. */
export const EVENT_STREAM: Omit<StreamedResponse, "chunks"> = {
  status: 200,
  headers: { "content-type": "text/event-stream", "cache-control": "no-store" },
  isEndless: true,
};

/**
 * Nothing is queued for a slow reader: the next chunk is read from the log when it has received the
 * last one.
 */
async function* textOf(
  events: EventLog,
  start: number,
  signal: Signal,
  heartbeatMs: number,
): AsyncGenerator<string> {
  let place = start;
  // The reader should know that it is connected, even if there are no events yet.
  let text = ":\n\n";
  while (!signal.aborted) {
    for (let next = events.after(place); next !== undefined; next = events.after(place)) {
      place = next.place;
      if (HIDDEN_EVENTS.includes(next.event.kind)) continue;
      text += `id: ${next.id}\ndata: ${JSON.stringify(next.event)}\n\n`;
      if (text.length > CHUNK_LENGTH) break;
    }
    if (text !== "") yield text;
    const isQuiet =
      text === "" && !(await events.waitForChange({ signal, timeoutMs: heartbeatMs }));
    text = isQuiet ? ":\n\n" : "";
  }
}
