/**
 * The memory that the event loop shares with its lease thread (locks-19). A task may block at the
 * moment at which it gets its lock, so the thread must already know the lease then. A message for
 * each lock would cost more than a write to shared memory does.
 *
 * The first buffer has the heartbeat: the steady time at which the event loop has last run, or 0
 * while it has no protected lease. Each later buffer is a page of slots of one size, and a slot
 * describes one lease. Both threads count in the steady time of the event loop.
 */

import type { Clock } from "@holdfast/replica";
import type { LeaseThread } from "../platform.ts";

/** What the thread needs to renew a lease. `HeldLease` explains each field. */
export interface LeaseFacts {
  readonly id: bigint;
  readonly key: Uint8Array;
  readonly token: number;
  readonly periodMs: number;
  readonly hedgeMs: number;
}

/** The event loop's end of a slot. It must not be used after `end`. */
export interface Protection {
  /** When the thread sent its last renewal that has succeeded. Negative if there was none. */
  readonly renewedAt: number;
  /** The thread sends no renewal after this time. */
  limit(untilMs: number): void;
  end(): void;
}

/** The thread's end of a slot. */
export interface SharedLease extends LeaseFacts {
  /** The time from `Protection.limit`, and 0 once the protection has ended. */
  readonly untilMs: number;
  /** Sets `Protection.renewedAt`, unless the protection has ended. */
  confirm(sentAt: number): void;
}

/** The cells of a slot, of 8 bytes each. The key follows them. An id of 0 marks a free slot. */
const CELLS = { id: 0, token: 1, periodMs: 2, hedgeMs: 3, untilMs: 4, renewedAt: 5, keyBytes: 6 };
const HEAD_CELLS = 7;
const SLOT_CELLS_MIN = 16;
/** A page has at least one slot. Its first cell has the size of its slots. */
const PAGE_CELLS = 2048;
const FOREVER = BigInt(Number.MAX_SAFE_INTEGER);

/** The event loop's side. It keeps as many slots as it has ever needed at a time. */
export class LeaseTable {
  readonly #thread: LeaseThread;
  readonly #clock: Clock;
  /** The free slots, by their size in cells. */
  readonly #free = new Map<number, Slot[]>();
  #heartbeat: BigInt64Array | undefined;
  #count = 0;

  constructor(thread: LeaseThread, clock: Clock) {
    this.#thread = thread;
    this.#clock = clock;
  }

  /** Undefined if the thread can't renew the lease. */
  add(lease: LeaseFacts): Protection | undefined {
    if (!this.#thread.prepare()) return undefined;
    this.#heartbeat ??= this.#share(1);
    const free = this.#freeSlotsFor(lease.key);
    const slot = free.pop();
    slot?.fill(lease);
    this.#count++;
    this.beat(this.#clock.now());
    return slot;
  }

  /** Shows that the event loop runs. */
  beat(steadyMs: number): void {
    if (this.#heartbeat === undefined || this.#count === 0) return;
    this.#thread.prepare();
    Atomics.store(this.#heartbeat, 0, BigInt(Math.max(1, Math.floor(steadyMs))));
  }

  /** Returns at least one slot. */
  #freeSlotsFor(key: Uint8Array): Slot[] {
    let size = SLOT_CELLS_MIN;
    while (8 * (size - HEAD_CELLS) < key.length) size *= 2;
    const free = this.#free.get(size) ?? [];
    if (free.length > 0) return free;
    this.#free.set(size, free);
    const page = this.#share(1 + Math.max(size, PAGE_CELLS));
    Atomics.store(page, 0, BigInt(size));
    const bytes = new Uint8Array(page.buffer);
    const onEnd = (slot: Slot): void => {
      free.push(slot);
      if (--this.#count === 0 && this.#heartbeat) Atomics.store(this.#heartbeat, 0, 0n);
    };
    for (let at = page.length - size; at > 0; at -= size)
      free.push(new Slot(page, bytes, at, onEnd));
    return free;
  }

  #share(cells: number): BigInt64Array {
    const buffer = new SharedArrayBuffer(8 * cells);
    this.#thread.share(buffer);
    return new BigInt64Array(buffer);
  }
}

/** The heartbeat in the buffers of a table. */
export function heartbeatIn([first]: readonly SharedArrayBuffer[]): number {
  return first === undefined ? 0 : Number(Atomics.load(new BigInt64Array(first), 0));
}

/** The leases in the buffers of a table, except for those that are `known`. */
export function* leasesIn(
  buffers: readonly SharedArrayBuffer[],
  known: { has(id: bigint): boolean },
): Generator<SharedLease> {
  for (const buffer of buffers.slice(1)) {
    const page = new BigInt64Array(buffer);
    const size = Number(Atomics.load(page, 0));
    for (let at = 1; size > 0 && at < page.length; at += size) {
      const id = Atomics.load(page, at + CELLS.id);
      const lease = id === 0n || known.has(id) ? undefined : readSlot(page, at, id);
      if (lease !== undefined) yield lease;
    }
  }
}

class Slot implements Protection {
  readonly #page: BigInt64Array;
  readonly #bytes: Uint8Array;
  readonly #at: number;
  readonly #onEnd: (slot: Slot) => void;

  constructor(page: BigInt64Array, bytes: Uint8Array, at: number, onEnd: (slot: Slot) => void) {
    this.#page = page;
    this.#bytes = bytes;
    this.#at = at;
    this.#onEnd = onEnd;
  }

  get renewedAt(): number {
    return Number(Atomics.load(this.#page, this.#at + CELLS.renewedAt));
  }

  /** The id comes last, as it tells the thread that the rest is valid. */
  fill({ id, key, token, periodMs, hedgeMs }: LeaseFacts): void {
    const [page, at] = [this.#page, this.#at];
    page[at + CELLS.token] = BigInt(token);
    page[at + CELLS.periodMs] = BigInt(Math.floor(periodMs));
    page[at + CELLS.hedgeMs] = BigInt(Math.floor(hedgeMs));
    page[at + CELLS.untilMs] = FOREVER;
    page[at + CELLS.keyBytes] = BigInt(key.length);
    this.#bytes.set(key, 8 * (at + HEAD_CELLS));
    // No earlier lease of this slot had this value, so a late `confirm` of one can't replace it.
    Atomics.store(page, at + CELLS.renewedAt, -id);
    Atomics.store(page, at + CELLS.id, id);
  }

  limit(untilMs: number): void {
    if (untilMs > Number.MAX_SAFE_INTEGER) return;
    Atomics.store(this.#page, this.#at + CELLS.untilMs, BigInt(Math.floor(untilMs)));
  }

  end(): void {
    Atomics.store(this.#page, this.#at + CELLS.id, 0n);
    this.#onEnd(this);
  }
}

/** The event loop may reuse a slot at any moment, so each read looks at the id again afterwards. */
function readSlot(page: BigInt64Array, at: number, id: bigint): SharedLease | undefined {
  const read = (cell: number): bigint => Atomics.load(page, at + cell);
  const keyBytes = Number(read(CELLS.keyBytes));
  const lease: SharedLease = {
    id,
    key: new Uint8Array(new Uint8Array(page.buffer, 8 * (at + HEAD_CELLS), keyBytes)),
    token: Number(read(CELLS.token)),
    periodMs: Number(read(CELLS.periodMs)),
    hedgeMs: Number(read(CELLS.hedgeMs)),
    get untilMs() {
      const untilMs = Number(read(CELLS.untilMs));
      return read(CELLS.id) === id ? untilMs : 0;
    },
    confirm(sentAt) {
      const [before, next] = [read(CELLS.renewedAt), BigInt(Math.floor(sentAt))];
      if (read(CELLS.id) === id && next > before)
        Atomics.compareExchange(page, at + CELLS.renewedAt, before, next);
    },
  };
  return read(CELLS.id) === id ? lease : undefined;
}
