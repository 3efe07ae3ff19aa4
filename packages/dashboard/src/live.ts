/** Receives views and events of the cluster, and reconnects after a lost connection. */

import type { ClusterEvent, ClusterView } from "@holdfast/server";

export interface LiveHandlers {
  readonly onView: (view: ClusterView) => void;
  readonly onEvent: (event: ClusterEvent) => void;
}

const RETRY_MS = 1000;

/** The browser reconnects by itself, except after an answer other than 200. */
export function connect(handlers: LiveHandlers): void {
  const source = new EventSource("live");
  source.addEventListener("view", ({ data }) => handlers.onView(JSON.parse(data) as ClusterView));
  source.addEventListener("log", ({ data, lastEventId }) => {
    const event = JSON.parse(data) as ClusterEvent;
    handlers.onEvent({ ...event, id: event.id ?? lastEventId });
  });
  source.addEventListener("error", () => {
    if (source.readyState !== EventSource.CLOSED) return;
    setTimeout(() => connect(handlers), RETRY_MS);
  });
}
