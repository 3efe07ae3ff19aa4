/** One watch of a stream. */

import type { WatchCreateRequest, WatchId, WatchRequest } from "@holdfast/kv";
import type { OpenWatch, WatchReader } from "@holdfast/member";
import { Link } from "@holdfast/replica";
import { Label, type WatchReply } from "./watch-encoding.ts";
import type { Feed, Subscriber } from "./watch-feeds.ts";

/** What a watcher needs of its stream to take events from a feed. */
export interface WatcherStream {
  mayReportNow(watch: OpenWatch): boolean;
  /** Never throws. */
  reportNow(reply: WatchReply): void;
}

/** For etcd, an empty key is the first possible one. */
const FIRST_KEY = new Uint8Array(1);
const NO_BYTES = new Uint8Array(0);

export class Watcher implements Subscriber {
  readonly id: WatchId;
  readonly label: Label;
  readonly reader: WatchReader;
  readonly watch: OpenWatch;
  readonly wantsProgress: boolean;
  readonly takesFragments: boolean;
  /** It has had no events since the last notice of progress was due. */
  isQuiet = true;
  /** Its place among those that may have events. */
  readonly behind: Link<Watcher> = new Link(this);
  feed: Feed | undefined;
  readonly #stream: WatcherStream;

  constructor(stream: WatcherStream, id: WatchId, reader: WatchReader, create: WatchCreateRequest) {
    this.#stream = stream;
    this.id = id;
    this.label = new Label({ watchId: id });
    this.reader = reader;
    this.watch = reader.watch;
    this.wantsProgress = create.progressNotify;
    this.takesFragments = create.fragment === true;
  }

  get isBehind(): boolean {
    return this.behind.isLinked || Number.isFinite(this.watch.nextChange);
  }

  get isReady(): boolean {
    return !this.behind.isLinked && this.#stream.mayReportNow(this.watch);
  }

  send(reply: WatchReply): void {
    this.isQuiet = false;
    this.#stream.reportNow(reply);
  }

  leaveFeed(): void {
    this.feed?.remove(this);
  }
}

/** With copies of the keys, which are views of all that arrived with them. */
export function requestOf(create: WatchCreateRequest): WatchRequest {
  const { key, rangeEnd, startRevision, prevKv, filters } = create;
  return {
    key: key.length === 0 ? FIRST_KEY : new Uint8Array(key),
    rangeEnd: rangeEnd.length === 0 ? NO_BYTES : new Uint8Array(rangeEnd),
    startRevision,
    prevKv,
    noPut: filters.includes("noput"),
    noDelete: filters.includes("nodelete"),
  };
}
