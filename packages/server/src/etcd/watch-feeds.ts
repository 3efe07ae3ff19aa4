/**
 * Watchers that want the same events and keep up share one read and one response. A feed is only a
 * shortcut: each watcher keeps its place in the history, and reads by itself whenever it can't take
 * the shared events at once.
 */

import type { WatchBatch, WatchEvent, WatchRequest } from "@holdfast/kv";
import { keyText, type WatchId } from "@holdfast/kv";
import type { OpenWatch, Revisions } from "@holdfast/member";
import { assert } from "@holdfast/raft";
import type { KvService } from "../service/kv-service.ts";
import { bytesOf, type Label, type WatchReply } from "./watch-encoding.ts";

export interface Subscriber {
  readonly id: WatchId;
  readonly label: Label;
  readonly watch: OpenWatch;
  /** Only for feeds. */
  feed: Feed | undefined;
  /** Whether `send` may be called now. */
  readonly isReady: boolean;
  /** Never throws. */
  send(reply: WatchReply): void;
}

/** With these two limits, a feed serves all its subscribers in one slice of a turn. */
const SUBSCRIBERS_MAX = 256;
const BATCH_BYTES_MAX = 16 << 10;

/** A feed has copies of its keys that no allowance counts. */
const KEY_BYTES_MAX = 512;

export class WatchFeeds {
  readonly #service: KvService;
  /** By `idOf`: the feed that takes new subscribers. */
  readonly #newest = new Map<string, Feed>();
  #lastEvent: WatchEvent | undefined;

  constructor(service: KvService) {
    this.#service = service;
  }

  /** Subscribes a watcher that has just read all its events, if another one has read them too. */
  offer(subscriber: Subscriber, { events, bytes }: Revisions): void {
    if (events.length === 0 || bytes > BATCH_BYTES_MAX) return;
    const isShared = events.at(-1) === this.#lastEvent;
    this.#lastEvent = events.at(-1);
    const { request } = subscriber.watch;
    if (isShared && keyBytes(request) <= KEY_BYTES_MAX) this.#feedFor(request).add(subscriber);
  }

  #feedFor(request: WatchRequest): Feed {
    const id = idOf(request);
    const newest = this.#newest.get(id);
    if (newest !== undefined && newest.size < SUBSCRIBERS_MAX) return newest;
    const feed = new Feed(this.#service, request, () => {
      if (this.#newest.get(id) === feed) this.#newest.delete(id);
    });
    this.#newest.set(id, feed);
    return feed;
  }
}

/** It ends with its last subscriber. */
export class Feed {
  readonly #service: KvService;
  readonly #watch: OpenWatch;
  readonly #subscribers = new Set<Subscriber>();
  readonly #onEnd: () => void;

  constructor(service: KvService, request: WatchRequest, onEnd: () => void) {
    this.#service = service;
    this.#onEnd = onEnd;
    this.#watch = service.store.reads.openWatch(
      { ...request, startRevision: 0 },
      service.store.root,
    );
    this.#watch.onWake = () => service.store.turns.schedule(this.#turn);
  }

  get size(): number {
    return this.#subscribers.size;
  }

  add(subscriber: Subscriber): void {
    assert(subscriber.feed === undefined, "feed.add: the subscriber has a feed already");
    subscriber.feed = this;
    this.#subscribers.add(subscriber);
    subscriber.watch.mute(true);
  }

  /** Wakes the subscriber if it has changes to read. */
  remove(subscriber: Subscriber): void {
    assert(subscriber.feed === this, "feed.remove: not a subscriber");
    subscriber.feed = undefined;
    this.#subscribers.delete(subscriber);
    subscriber.watch.mute(false);
    if (this.size > 0) return;
    this.#watch.close();
    this.#onEnd();
  }

  readonly #turn = (): void => {
    try {
      if (this.size > 0) this.#read();
    } catch (error) {
      if (!this.#service.store.stopIfBug(error)) throw error;
    }
  };

  #read(): void {
    const from = this.#watch.nextChange;
    const batch = this.#watch.readNow();
    const isSimple =
      "events" in batch && !batch.hasMore && bytesOf(batch.events) <= BATCH_BYTES_MAX;
    if (isSimple) this.#share(from, batch);
    else for (const subscriber of this.#subscribers) this.remove(subscriber);
  }

  #share(from: number, batch: WatchBatch): void {
    const { events } = batch;
    const header = this.#service.headerAt(batch.revision);
    let reply: WatchReply | undefined;
    for (const subscriber of this.#subscribers) {
      const { watch, id, label } = subscriber;
      if (watch.nextChange === from && subscriber.isReady) {
        watch.share(batch);
        // Most watches are the first of their stream, and a reply is encoded once.
        if (reply?.label.fields.watchId !== id) reply = { header, label, events };
        if (events.length > 0) subscriber.send(reply);
      } else if (Number.isFinite(watch.nextChange)) {
        this.remove(subscriber);
      }
    }
  }
}

export function keyBytes({ key, rangeEnd }: WatchRequest): number {
  return key.length + (rangeEnd?.length ?? 0);
}

function idOf({ key, rangeEnd, prevKv, noPut, noDelete }: WatchRequest): string {
  return [prevKv, noPut, noDelete, key.length, keyText(key), rangeEnd && keyText(rangeEnd)].join();
}
