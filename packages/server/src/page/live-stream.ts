/** `GET /live`: sends views and events to browsers, each as fast as it reads them. */

import { setTimeout as sleep } from "node:timers/promises";
import type { EventLog, NumberedEvent } from "@holdfast/node";
import type { Signal } from "@holdfast/replica";
import type { ClusterView } from "./view.ts";

/** Interval between views. */
const VIEW_MS = 200;

/** A browser that lost the connection tries again after this time. */
const RETRY_MS = 1000;

export class LiveStream {
  readonly #events: EventLog;
  readonly #takeView: () => Promise<ClusterView>;
  #viewers = 0;
  #isClosed = false;
  #isRunning = false;
  /** Resolves with the text of the next view. */
  #next = newDeferred();

  /** Calls `takeView` only while there are viewers. */
  constructor(events: EventLog, takeView: () => Promise<ClusterView>) {
    this.#events = events;
    this.#takeView = takeView;
  }

  /**
   * Yields the text for one browser. It takes the next text once it has received the one before. A
   * slow browser misses views, but no events, so nothing is stored for it.
   */
  async *textFor(lastEventId: string | undefined, signal: Signal): AsyncGenerator<string> {
    let place = this.#events.placeAfter(lastEventId);
    this.#viewers++;
    void this.#run();
    try {
      let view = `retry: ${RETRY_MS}\n\n`;
      while (!signal.aborted && !this.#isClosed) {
        // Events go first, as the page explains a view with them.
        let text = "";
        for (let next = this.#events.after(place); next; next = this.#events.after(place)) {
          place = next.place;
          text += eventText(next);
        }
        yield text + view;
        view = await this.#next.promise;
      }
    } finally {
      this.#viewers--;
    }
  }

  /** Ends all streams. */
  close(): void {
    this.#isClosed = true;
    this.#next.resolve("");
  }

  async #run(): Promise<void> {
    if (this.#isRunning) return;
    this.#isRunning = true;
    while (this.#viewers > 0 && !this.#isClosed) {
      const startedAt = performance.now();
      const view = await this.#takeView();
      const { resolve } = this.#next;
      this.#next = newDeferred();
      resolve(`event: view\ndata: ${JSON.stringify(view)}\n\n`);
      await sleep(Math.max(0, VIEW_MS - (performance.now() - startedAt)));
    }
    this.#isRunning = false;
  }
}

function eventText({ id, event }: NumberedEvent): string {
  return `event: log\nid: ${id}\ndata: ${JSON.stringify({ ...event, id })}\n\n`;
}

interface Deferred {
  readonly promise: Promise<string>;
  readonly resolve: (text: string) => void;
}

function newDeferred(): Deferred {
  let resolve: (text: string) => void = () => {};
  const promise = new Promise<string>((done) => {
    resolve = done;
  });
  return { promise, resolve };
}
