/** A stream of watches on one server, and what each of its watches has reported. */

import type { WatchId, WatchResponse, WatchStreamRequest } from "@holdfast/kv";
import { type GrpcClient, type GrpcStream, WATCH } from "@holdfast/server";
import { watchOf } from "./request.ts";
import { comparable, errorReply } from "./unary-calls.ts";

/** Generous, as the machine may be busy. */
const WAIT_MS_MAX = 30_000;

const NO_WATCH = -1;

/** A watch that is refused, because its range is empty. The refusal follows earlier answers. */
const FENCE = { create: watchOf({ key: Uint8Array.of(1), rangeEnd: Uint8Array.of(1) }) };

export class WatchLog {
  /**
   * By the id of the watch. Servers may put any number of revisions into a response, so each
   * revision is an entry of its own.
   */
  readonly entries: Map<WatchId, WatchResponse[]> = new Map();
  /** The last answer to a request for a watch. */
  created: WatchResponse | undefined;
  readonly #stream: GrpcStream<WatchStreamRequest, WatchResponse>;
  readonly #fragments = new Map<WatchId, WatchResponse[]>();
  #unanswered = 0;
  #isOver = false;

  constructor(client: GrpcClient) {
    this.#stream = client.open(WATCH);
  }

  /** Resolves once the server has handled the request, whether or not it answers. */
  async send(request: WatchStreamRequest): Promise<void> {
    this.#stream.send(request);
    if (request.create === undefined) this.#stream.send(FENCE);
    this.#unanswered++;
    await this.until(() => this.#unanswered === 0);
  }

  async awaitProgress(): Promise<void> {
    this.#stream.send({ progress: {} });
    await this.until(() => this.entries.has(NO_WATCH));
  }

  /** Reads until `isDone`. If that takes too long, the end of the stream is an entry. */
  async until(isDone: () => boolean): Promise<void> {
    if (isDone()) return;
    const timer = setTimeout(() => this.close(), WAIT_MS_MAX);
    while (!this.#isOver && !isDone()) {
      const response = await this.#stream.next().catch(errorReply);
      this.#isOver = response === undefined || "code" in response;
      this.#add(response ?? {});
    }
    clearTimeout(timer);
  }

  /** True if no watch has reported less than in `other`. */
  covers(other: WatchLog): boolean {
    return [...other.entries].every(([id, { length }]) => this.of(id).length >= length);
  }

  of(id: WatchId): readonly WatchResponse[] {
    return this.entries.get(id) ?? [];
  }

  close(): void {
    this.#stream.cancel();
  }

  #add(response: WatchResponse): void {
    const { watchId = NO_WATCH, events = [] } = response;
    if (response.created === true) {
      this.created = comparable(response);
      this.#unanswered--;
      return;
    }
    const parts = [...(this.#fragments.get(watchId) ?? []), response];
    this.#fragments.set(watchId, response.fragment === true ? parts : []);
    if (response.fragment === true) return;
    const added = events.length === 0 ? parts.map(comparable) : revisionsOf(parts);
    this.entries.set(watchId, [...this.of(watchId), ...added]);
  }
}

/** The revision in the header depends on when the events were read, but can't be before them. */
function revisionsOf(parts: readonly WatchResponse[]): WatchResponse[] {
  const { header, ...last } = parts.at(-1) ?? {};
  const events = parts.flatMap((part) => part.events ?? []);
  const fragments = parts.length > 1 ? parts.map((part) => part.events?.length) : undefined;
  const revisions = events.map(({ kv }) => kv?.modRevision ?? 0);
  const starts = [...events.keys()].filter((at) => revisions[at] !== revisions[at - 1]);
  return starts.map((start, at) => {
    const revision = Math.min(header?.revision ?? 0, revisions[start] ?? 0);
    const own = events.slice(start, starts[at + 1]);
    return comparable({
      ...last,
      header: header && { ...header, revision },
      events: own,
      fragments,
    });
  });
}
