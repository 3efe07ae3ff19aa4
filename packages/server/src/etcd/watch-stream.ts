/**
 * The watches of one stream. Nothing is queued for a slow client: the next request is handled, and
 * the next events are read from the history, once it has received the last responses.
 */

import type { WatchCreateRequest, WatchId, WatchStreamRequest } from "@holdfast/kv";
import { storeErrorText, type WatchEvent, type WatchRequest } from "@holdfast/kv";
import {
  type OpenWatch,
  type Paced,
  type Revisions,
  rejectUnreadable,
  WatchReader,
} from "@holdfast/member";
import { assert } from "@holdfast/raft";
import type { Timer } from "@holdfast/replica";
import { Chain } from "@holdfast/replica";
import { Allowance } from "../rpc/backlog.ts";
import type { Call } from "../rpc/call.ts";
import type { Send } from "../rpc/method.ts";
import { Outflow } from "../rpc/outflow.ts";
import { setRepeating } from "../service/host.ts";
import type { KvService } from "../service/kv-service.ts";
import { RpcError, rpcError } from "../service/rpc-error.ts";
import { groupsOf, PART_BYTES } from "./kv-protobuf.ts";
import { bytesOf, eventBytes, Label, type WatchReply } from "./watch-encoding.ts";
import { keyBytes, type WatchFeeds } from "./watch-feeds.ts";
import { requestOf, Watcher, type WatcherStream } from "./watcher.ts";

/** What all streams of a server share. */
export interface WatchParts {
  readonly service: KvService;
  /** From `keyAllowance`. */
  readonly keys: Allowance;
  readonly feeds: WatchFeeds;
}

/** The id in a response that is about no watch, or about all. */
const NO_WATCH = -1;
const NO_EVENTS: readonly WatchEvent[] = [];

/** Each takes about a kB, besides its keys. */
const WATCHES_MAX = 200_000;

/** What a read counts as besides its events, so that reads without any also end a turn. */
const READ_BYTES = 256;
const TURN_BYTES_MAX = 1 << 20;
/** The gateway collects this much of a long message before it sends a chunk. */
const JSON_CHUNK_BYTES = 5 << 20;
/** Requests that are handled between two reads of events. */
const TURN_REQUESTS_MAX = 256;

/** For the keys of all watches of a server. Those of up to 512 bytes always pass. */
export function keyAllowance(): Allowance {
  return new Allowance(32 << 20, 512);
}

export class WatchStream implements WatcherStream {
  readonly #service: KvService;
  readonly #call: Call;
  readonly #keys: Allowance;
  readonly #feeds: WatchFeeds;
  readonly #outflow: Outflow<WatchReply>;
  readonly #watchers = new Map<WatchId, Watcher>();
  /** Those that may have events. The others have reported everything, or wait for their feed. */
  readonly #behind = new Chain<Watcher>();
  #nextId = 0;
  /** Grows while the client takes all it gets, so that it keeps up with the writers. */
  #turnBytes = PART_BYTES;
  #hasAllRequests = false;
  #isTurnDue = false;
  #hasReplied = false;
  #isProgressAsked = false;
  #isNoticeDue = false;
  #notices: Timer | undefined;
  #end: () => void = () => {};

  constructor({ service, keys, feeds }: WatchParts, call: Call, send: Send<WatchReply>) {
    this.#feeds = feeds;
    this.#service = service;
    this.#call = call;
    this.#keys = keys;
    this.#outflow = new Outflow(call, send, () => this.#wake());
  }

  /** Resolves when there are no more requests and no more watches, or the call is over. */
  async serve(requests: AsyncIterable<WatchStreamRequest>): Promise<void> {
    if (!this.#service.store.reads.hasState) await this.#service.ask(() => {});
    if (this.#call.signal.aborted) return;
    await new Promise<void>((resolve) => {
      this.#end = resolve;
      this.#call.signal.addEventListener("abort", resolve);
      this.#receiveAll(requests[Symbol.asyncIterator]()).catch((error) => this.#fail(error));
    });
    this.#notices?.cancel();
    for (const watcher of this.#watchers.values()) this.#remove(watcher);
    if (!this.#hasReplied)
      throw new RpcError("invalid-argument", "Field create_request is missing");
  }

  mayReportNow(watch: OpenWatch): boolean {
    if (this.#outflow.blocked !== undefined || this.#call.signal.aborted) return false;
    return watch.refusal === undefined;
  }

  reportNow(reply: WatchReply): void {
    try {
      this.#outflow.pushOne(reply);
    } catch (error) {
      this.#fail(error);
    }
  }

  async #receiveAll(source: AsyncIterator<WatchStreamRequest>): Promise<void> {
    for (let count = 1; await this.#receive(source); count++) {
      if (count % TURN_REQUESTS_MAX > 0) continue;
      await this.#outflow.blocked;
      await this.#service.store.turns.run(() => {});
    }
    this.#hasAllRequests = true;
    this.#wake();
  }

  /** False after the last request. A function of its own, so that no request stays in memory. */
  async #receive(source: AsyncIterator<WatchStreamRequest>): Promise<boolean> {
    const next = await source.next();
    while (this.#outflow.blocked !== undefined) await this.#outflow.blocked;
    if (next.done === true || this.#call.signal.aborted) return false;
    this.#outflow.push(this.#handle(next.value));
    this.#wake();
    return true;
  }

  /** Only schedules the next turn, as the store calls it in the middle of a command. */
  #wake(): void {
    if (this.#isTurnDue || this.#outflow.blocked !== undefined) return;
    this.#isTurnDue = this.#behind.size > 0 || this.#isProgressAsked || this.#isNoticeDue;
    if (this.#isTurnDue) this.#service.store.turns.schedule(this.#turn);
    else if (this.#hasAllRequests && this.#watchers.size === 0) this.#end();
  }

  readonly #turn = (): void => {
    this.#isTurnDue = false;
    if (this.#outflow.blocked !== undefined || this.#call.signal.aborted) return;
    try {
      this.#outflow.push(this.#read());
      this.#wake();
    } catch (error) {
      this.#fail(error);
    }
  };

  #fail(error: unknown): void {
    this.#call.fail(rpcError(error));
  }

  #handle({ create, cancel, progress }: WatchStreamRequest): WatchReply[] {
    if (create !== undefined) return [this.#create(create)];
    if (progress !== undefined) this.#isProgressAsked = true;
    const watcher = cancel && this.#watchers.get(cancel.watchId);
    if (watcher === undefined) return [];
    this.#remove(watcher);
    return [this.#reply(new Label({ watchId: watcher.id, canceled: true }))];
  }

  #create(create: WatchCreateRequest): WatchReply {
    const service = this.#service;
    const request = requestOf(create);
    const cancelReason =
      this.#whyNoAccess(request) ?? this.#whyNoWatch(create) ?? this.#reserve(request);
    if (cancelReason !== undefined) {
      return this.#reply(
        new Label({ watchId: NO_WATCH, created: true, canceled: true, cancelReason }),
      );
    }
    const watch = service.openWatch(request, this.#call);
    const id = create.watchId === 0 ? this.#freeId() : create.watchId;
    const watcher = new Watcher(this, id, new WatchReader(watch, bytesOf), create);
    watch.onWake = () => {
      this.#behind.add(watcher.behind);
      this.#wake();
    };
    assert(!this.#watchers.has(id), "watch stream: an id is given out twice");
    this.#watchers.set(watcher.id, watcher);
    this.#behind.add(watcher.behind);
    if (create.progressNotify) this.#startNotices();
    return this.#reply(new Label({ watchId: watcher.id, created: true }));
  }

  /** Returns the reason if it can't. */
  #reserve(request: WatchRequest): string | undefined {
    if (this.#keys.reserve(keyBytes(request))) return undefined;
    return "too many watches with long keys are open: use a shorter key, or try again later";
  }

  #freeId(): number {
    while (this.#watchers.has(this.#nextId)) this.#nextId++;
    return this.#nextId++;
  }

  #startNotices(): void {
    this.#notices ??= setRepeating(this.#service.clock, this.#service.limits.progressMs, () => {
      this.#isNoticeDue = true;
      this.#wake();
    });
  }

  #whyNoWatch({ key, rangeEnd, watchId }: WatchCreateRequest): string | undefined {
    const hasEnd = rangeEnd.length > 1 || (rangeEnd[0] ?? 0) !== 0;
    if (hasEnd && Buffer.compare(key, rangeEnd) >= 0) return "mvcc: watcher range is empty";
    if (watchId !== 0 && this.#watchers.has(watchId)) {
      return "mvcc: duplicate watch ID provided on the WatchStream";
    }
    if (this.#service.inspector.watchers.size < WATCHES_MAX) return undefined;
    return `${WATCHES_MAX} watches are open: try again later, or use another member`;
  }

  #whyNoAccess(request: WatchRequest): string | undefined {
    const error = this.#service.store.local.auth.whyNoAccess(this.#call.caller, "read", request);
    return error && storeErrorText(error);
  }

  #read(): Paced<WatchReply> | Promise<Paced<WatchReply>> {
    const { first } = this.#behind;
    const arrival = first?.watch.arrival;
    if (first === undefined || arrival === undefined) return this.#readArrived();
    // A value that can't be read ends the stream, and the client tries another member.
    return arrival.then(() => this.#readArrived(), rejectUnreadable);
  }

  #readArrived(): Paced<WatchReply> | Promise<Paced<WatchReply>> {
    const { first } = this.#behind;
    const revision = first?.reader.longRevision;
    if (first === undefined || revision === undefined) return this.#readAll();
    return this.#readLong(first, revision);
  }

  async #readLong(watcher: Watcher, revision: number): Promise<Paced<WatchReply>> {
    const { label, reader, takesFragments } = watcher;
    const fragmentBytes = takesFragments ? 2 * this.#service.limits.requestBytesMax : 0;
    const isJson = this.#call.format === "json";
    this.#call.heldBytes = reader.heldBytes + fragmentBytes;
    this.#service.hold(this.#call, this.#call.heldBytes + (isJson ? JSON_CHUNK_BYTES : 0));
    const longBytes = isJson || takesFragments ? 0 : await this.#measure(reader, revision);
    watcher.isQuiet = false;
    const events = reader.readLong(revision);
    if (takesFragments) return this.#fragments(watcher, events, revision);
    return [{ ...this.#reply(label, revision), longBytes, events }];
  }

  /** The size of the events of a long revision, which gRPC sends before the first of them. */
  async #measure({ watch, heldBytes }: WatchReader, revision: number): Promise<number> {
    let bytes = heldBytes;
    for (const events of watch.preview(revision)) {
      bytes += bytesOf(events);
      await this.#service.store.turns.run(() => {});
      if (this.#call.signal.aborted) break;
    }
    return bytes;
  }

  /** Progress is reported in the same turn as the last read, before the store can move on. */
  #readAll(): WatchReply[] {
    const replies: WatchReply[] = [];
    let bytes = 0;
    this.#call.heldBytes = 0;
    for (let watcher = this.#nextBehind(); watcher !== undefined; watcher = this.#nextBehind()) {
      bytes += READ_BYTES + this.#readOnce(watcher, replies);
      if (bytes > this.#turnBytes) break;
      if (watcher.reader.isInRevision && watcher.behind.isLinked) break;
      if (this.#behind.first?.watch.arrival !== undefined) break;
    }
    this.#service.hold(this.#call, this.#behind.first?.reader.heldBytes ?? 0);
    const isFull = bytes > this.#turnBytes;
    this.#turnBytes = isFull ? Math.min(2 * this.#turnBytes, TURN_BYTES_MAX) : PART_BYTES;
    if (this.#isNoticeDue) this.#notify(replies);
    if (this.#isProgressAsked && this.#nextBehind() === undefined) {
      this.#isProgressAsked = false;
      // A client would go back to before the start of a watch that it has asked for.
      const areAllBegun = [...this.#watchers.values()].every((one) => this.#hasBegun(one));
      if (areAllBegun) replies.push(this.#reply(new Label({ watchId: NO_WATCH })));
    }
    return replies;
  }

  /** Progress can't wait for feeds: while keys are written, one of them may always have events. */
  #nextBehind(): Watcher | undefined {
    if (this.#isProgressAsked && this.#behind.size === 0) {
      for (const watcher of this.#watchers.values()) if (watcher.isBehind) watcher.leaveFeed();
    }
    return this.#behind.first;
  }

  /** Returns the size of the events. */
  #readOnce(watcher: Watcher, replies: WatchReply[]): number {
    const { id, reader } = watcher;
    watcher.leaveFeed();
    const read = reader.read();
    if (!("events" in read)) {
      this.#remove(watcher);
      const isRefused = "error" in read;
      const why = isRefused
        ? { cancelReason: storeErrorText(read.error) }
        : { compactRevision: read.compactedRevision };
      const label = new Label({ watchId: id, canceled: true, ...why });
      replies.push(isRefused ? this.#reply(label) : this.#reply(label, 0));
      return 0;
    }
    this.#call.heldBytes += read.bytes + reader.heldBytes;
    if (read.events.length > 0) this.#report(watcher, read, replies);
    // The watcher stays first, so only one of a stream's watchers holds values at a time.
    if (reader.isInRevision || reader.watch.arrival !== undefined) return read.bytes;
    this.#behind.delete(watcher.behind);
    if (!read.hasMore) {
      if (!watcher.takesFragments) this.#feeds.offer(watcher, read);
      return read.bytes;
    }
    this.#behind.add(watcher.behind);
    // To look through the history takes time, even without events.
    return PART_BYTES;
  }

  #report(watcher: Watcher, { events, revision }: Revisions, replies: WatchReply[]): void {
    watcher.isQuiet = false;
    if (watcher.takesFragments)
      replies.push(...(this.#fragments(watcher, events, revision) as Iterable<WatchReply>));
    else replies.push(this.#reply(watcher.label, revision, events));
  }

  /** It has waits only where `events` has them. */
  *#fragments(
    { id, label }: Watcher,
    events: Paced<WatchEvent>,
    revision: number,
  ): Paced<WatchReply> {
    let last: WatchEvent[] | undefined;
    for (const group of groupsOf(events, eventBytes, this.#service.limits.requestBytesMax)) {
      if (group instanceof Promise) {
        yield group;
        continue;
      }
      if (last !== undefined)
        yield this.#reply(new Label({ watchId: id, fragment: true }), revision, last);
      last = group;
    }
    yield this.#reply(label, revision, last);
  }

  #notify(replies: WatchReply[]): void {
    this.#isNoticeDue = false;
    for (const watcher of this.#watchers.values()) {
      const isDue = watcher.wantsProgress && watcher.isQuiet && !watcher.isBehind;
      if (isDue && this.#hasBegun(watcher)) replies.push(this.#reply(watcher.label));
      watcher.isQuiet = true;
    }
  }

  #hasBegun({ watch }: Watcher): boolean {
    return (watch.request.startRevision ?? 0) <= this.#service.store.local.revision + 1;
  }

  #reply(
    label: Label,
    revision: number = this.#service.store.local.revision,
    events: readonly WatchEvent[] = NO_EVENTS,
  ): WatchReply {
    this.#hasReplied = true;
    return { header: this.#service.headerAt(revision), label, events };
  }

  #remove(watcher: Watcher): void {
    watcher.leaveFeed();
    const wasOpen = this.#watchers.delete(watcher.id);
    assert(wasOpen, "watch stream: a watcher is removed twice");
    this.#behind.delete(watcher.behind);
    this.#keys.release(keyBytes(watcher.watch.request));
    this.#service.closeWatch(watcher.watch);
  }
}
