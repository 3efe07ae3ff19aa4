/** Follows the events of one server (`GET /events`), also across its restarts. */

import { setTimeout as sleep } from "node:timers/promises";
import { Backoff } from "@holdfast/replica";
import type { ServerEvent } from "./view.ts";

/** Time between attempts to connect. */
const RETRY_MS = 250;
const RETRY_MS_MAX = 2000;

/** Servers send something every 5 seconds. After this time, the connection counts as lost. */
const SILENCE_MAX_MS = 20_000;

/**
 * Calls `onEvent` for each event until `signal` is aborted. After a lost connection it continues
 * where it stopped. Never rejects.
 */
export async function followEvents(
  server: { readonly url: string; readonly kind: string },
  onEvent: (event: ServerEvent) => void,
  signal: AbortSignal,
): Promise<void> {
  let lastId = "";
  const backoff = new Backoff(performance, RETRY_MS, RETRY_MS_MAX);
  while (!signal.aborted) {
    const connection = new AbortController();
    const end = (): void => connection.abort();
    signal.addEventListener("abort", end);
    try {
      // The port may turn out to be one for HTTP later.
      const messages = server.kind === "http" ? messagesFrom(server.url, lastId, connection) : [];
      for await (const { id, data } of messages) {
        const event = parseEvent(data);
        if (event !== undefined) onEvent(event);
        lastId = id;
        backoff.reset();
      }
    } catch {
      // The server is down. Try again.
    }
    signal.removeEventListener("abort", end);
    await sleep(backoff.next(), undefined, { signal }).catch(() => {});
  }
}

interface Message {
  readonly id: string;
  readonly data: string;
}

async function* messagesFrom(
  url: string,
  lastId: string,
  connection: AbortController,
): AsyncGenerator<Message> {
  const silence = setTimeout(() => connection.abort(), SILENCE_MAX_MS);
  try {
    const headers = lastId === "" ? {} : { "last-event-id": lastId };
    const response = await fetch(`${url}/events`, { headers, signal: connection.signal });
    if (response.ok && response.body !== null) yield* messagesIn(response.body, silence);
    else await response.body?.cancel();
  } finally {
    clearTimeout(silence);
  }
}

/** Splits server-sent events into messages. Everything that arrives ends the `silence`. */
async function* messagesIn(
  body: AsyncIterable<Uint8Array>,
  silence: NodeJS.Timeout,
): AsyncGenerator<Message> {
  const decoder = new TextDecoder();
  let rest = "";
  let id = "";
  let data = "";
  for await (const chunk of body) {
    silence.refresh();
    const lines = (rest + decoder.decode(chunk, { stream: true })).split(/\r?\n/);
    rest = lines.pop() ?? "";
    for (const line of lines) {
      const [, field, value = ""] = /^(\w+): ?(.*)$/.exec(line) ?? [];
      if (field === "id") id = value;
      if (field === "data") data += value;
      if (line !== "" || data === "") continue;
      yield { id, data };
      data = "";
    }
  }
}

/** Returns undefined for anything that isn't an event. */
function parseEvent(text: string): ServerEvent | undefined {
  try {
    const event = JSON.parse(text) as Partial<ServerEvent> | null;
    const isEvent = typeof event?.text === "string" && typeof event.at === "number";
    return isEvent ? (event as ServerEvent) : undefined;
  } catch {
    return undefined;
  }
}
