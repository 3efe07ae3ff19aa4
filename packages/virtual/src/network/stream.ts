/**
 * A connection from its first damaged packet on: a byte stream that runs through the production
 * framing in random chunks, until that detects the damage (fault:packet-damaged). Before, a
 * connection delivers whole packets, which is equivalent and cheaper.
 */

import { assert, EMPTY } from "@holdfast/raft";
import {
  concatBytes,
  FRAME_HEADER_BYTES,
  FrameError,
  FrameReader,
  writeFrame,
} from "@holdfast/replica";
import type { Random } from "../random.ts";
import type { Scheduler } from "../time/scheduler.ts";
import { type DamageKind, damagedFrame } from "./damage.ts";
import type { Loss, PacketTracker } from "./observer.ts";

/** Defaults of the production transport: the largest packet, and the keep-alive interval. */
const PACKET_BYTES_MAX = 16 << 20;
const KEEP_ALIVE_MS = 2000;
/** Maximum pause between two reads, in ms. */
const READ_GAP_MS_MAX = 3;
/** Some reads return at most this many bytes. */
const SMALL_READ_BYTES_MAX = 16;

/** A packet that is not fully read yet. */
interface Unread {
  readonly id: number;
  /** Stream position after its last byte. */
  readonly end: number;
  isDelivered: boolean;
}

/** What the stream needs from its connection. */
export interface StreamOwner {
  /** The receiving process is paused. */
  readonly isQueueing: boolean;
  /**
   * What happens to a keep-alive frame that is due now: it is sent, it is blocked, or the sender
   * is gone.
   */
  readonly keepAlive: "sent" | "blocked" | "gone";
  /** Runs `read` when the receiving process next handles I/O. */
  whenReading(read: () => void): void;
  received(id: number, packet: Uint8Array): void;
  /** The stream is damaged, or the sender is gone. */
  onBroken(): void;
}

export class DamagedStream {
  readonly #scheduler: Scheduler;
  readonly #random: Random;
  readonly #tracker: PacketTracker;
  readonly #owner: StreamOwner;
  readonly #reader: FrameReader;
  readonly #unread: Unread[] = [];
  /** Received bytes that are not read yet. */
  #waiting: Uint8Array = EMPTY;
  #arrivedBytes = 0;
  #readBytes = 0;
  #isReadScheduled = false;
  #isOver = false;
  /** Bytes have arrived since the keep-alive timer was set. */
  #isBusy = false;
  #isWatched = false;

  constructor(scheduler: Scheduler, random: Random, tracker: PacketTracker, owner: StreamOwner) {
    this.#scheduler = scheduler;
    this.#random = random;
    this.#tracker = tracker;
    this.#owner = owner;
    this.#reader = new FrameReader(PACKET_BYTES_MAX, (payload) => this.#onPayload(payload));
  }

  /** Receives the next packet, damaged or not. */
  take(id: number, packet: Uint8Array, damage: DamageKind | undefined): void {
    assert(!this.#isOver, "stream: packet after the end");
    const frame = framed(packet);
    const bytes = damage === undefined ? frame : damagedFrame(frame, damage, this.#random);
    if (bytes.length === 0) {
      this.#tracker.lost(id, "damage");
      return;
    }
    this.#unread.push({ id, end: this.#arrivedBytes + bytes.length, isDelivered: false });
    this.#arrive(bytes);
  }

  /** The connection has ended. Unread packets are lost. */
  end(why: Loss): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#waiting = EMPTY;
    for (const one of this.#unread.splice(0)) this.#settle(one, why);
  }

  #arrive(bytes: Uint8Array): void {
    this.#arrivedBytes += bytes.length;
    this.#waiting = concatBytes([this.#waiting, bytes]);
    this.#isBusy = true;
    this.#watch();
    if (this.#isReadScheduled) return;
    // Sometimes wait, so that the next packets arrive in the same read.
    if (this.#random.chance(1, 3)) this.#readSoon();
    else this.#read();
  }

  #readSoon(): void {
    this.#isReadScheduled = true;
    this.#scheduler.after(this.#random.below(READ_GAP_MS_MAX), () => {
      if (this.#owner.isQueueing) this.#owner.whenReading(() => this.#read());
      else this.#read();
    });
  }

  /** Reads some of the received bytes. */
  #read(): void {
    this.#isReadScheduled = false;
    const waiting = this.#waiting;
    if (this.#isOver || waiting.length === 0) return;
    const count = this.#drawCount(waiting.length);
    this.#waiting = waiting.subarray(count);
    if (count < waiting.length) this.#readSoon();
    this.#push(waiting.subarray(0, count));
  }

  #drawCount(bytes: number): number {
    const random = this.#random;
    if (random.chance(1, 3)) return bytes;
    return 1 + random.below(random.chance(1, 2) ? bytes : Math.min(bytes, SMALL_READ_BYTES_MAX));
  }

  #push(chunk: Uint8Array): void {
    try {
      this.#reader.push(chunk);
    } catch (error) {
      if (!(error instanceof FrameError)) throw error;
      this.end("damage");
      this.#owner.onBroken();
    }
  }

  #onPayload(payload: Uint8Array): void {
    this.#readBytes += FRAME_HEADER_BYTES + payload.length;
    if (this.#isOver || payload.length === 0) return;
    this.#owner.received(this.#idOf(), payload);
  }

  /**
   * The id of the packet that was just read. Packets skipped before it are lost; one that is read
   * twice counts as a copy.
   */
  #idOf(): number {
    let one: Unread | undefined;
    while ((this.#unread[0]?.end ?? Number.POSITIVE_INFINITY) <= this.#readBytes) {
      if (one !== undefined) this.#settle(one, "damage");
      one = this.#unread.shift();
    }
    one ??= this.#unread[0];
    assert(one !== undefined, "stream: packet from nowhere");
    if (one.isDelivered) return this.#tracker.repeated(one.id);
    one.isDelivered = true;
    return one.id;
  }

  #settle({ id, isDelivered }: Unread, why: Loss): void {
    if (!isDelivered) this.#tracker.lost(id, why);
  }

  /** Keep-alive frames supply the bytes that a reader is missing, if nothing else is sent. */
  #watch(): void {
    if (this.#isWatched) return;
    this.#isWatched = true;
    this.#scheduler.after(KEEP_ALIVE_MS, () => {
      this.#isWatched = false;
      const wasBusy = this.#isBusy;
      this.#isBusy = false;
      if (this.#isOver || this.#unread.length === 0) return;
      if (wasBusy || this.#owner.keepAlive === "blocked") this.#watch();
      else if (this.#owner.keepAlive === "sent") this.#arrive(framed(EMPTY));
      else this.#owner.onBroken();
    });
  }
}

/** A packet with its frame header. */
export function framed(packet: Uint8Array): Uint8Array {
  const frame = new Uint8Array(FRAME_HEADER_BYTES + packet.length);
  writeFrame(frame, 0, packet);
  return frame;
}
