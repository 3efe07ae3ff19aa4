/**
 * Bounds the memory that the calls of all clients take in a member (overload-10). A large packet
 * passes two stages, each with a limit in bytes and a queue:
 *
 * 1. While it arrives, it is an upload. Its whole size is reserved before the rest is read, or
 *    half-read packets could fill the memory, and none would finish.
 * 2. Then it is an open call until its answer, and takes several times its size.
 *
 * A packet that doesn't fit waits, and so does all that follows on its connection. A refusal would
 * let those later calls overtake it. But the calls that hold the memory may themselves wait for a
 * packet that isn't read, such as their cancellation. So if no large packet gets through for a
 * while, the connections that wait are closed, and so is an upload that stays silent for that long.
 * Their clients send the calls again.
 */

import { type Line, SIGN_OF_LIFE, SMALL_BYTES } from "@holdfast/library";
import { Chain, type Clock, Link } from "@holdfast/replica";

/** Shorter calls never wait. Their number bounds them well enough. */
export const UNCOUNTED_BYTES_MAX = 1024;
const BYTES_MIN = 32 << 20;
/** An open call has its packet, its arguments, its entry and the record in the log in memory. */
const COPIES = 4;
/** Packets up to this size, such as the largest renewals, pass the queues and have a reserve. */
const PASSING_BYTES_MAX = 256 << 10;
const RESERVE_BYTES = 16 << 20;
/** Checks are counted instead of time, so that a pause of this process closes no connection. */
const IDLE_CHECKS_MAX = 20;

/** What all connections of a member share. */
export class Intake {
  readonly uploads: Stage;
  readonly calls: Stage;
  /** The connections that have an upload, or a packet that waits. */
  readonly busy: Set<Inlet> = new Set();
  /** A packet that is large or has waited has become a call since the last check. */
  hasMoved = false;

  constructor(clock: Clock, bytesMax = 0) {
    const bytes = Math.max(bytesMax, BYTES_MIN);
    this.uploads = new Stage(clock, bytes, 1);
    this.calls = new Stage(clock, bytes / 2, COPIES);
  }

  /** Call it twice a second. */
  check(): void {
    for (const inlet of this.busy) inlet.check(this.hasMoved);
    this.hasMoved = false;
  }
}

/** The packets of one connection, on their way to `deliver`. */
export class Inlet {
  readonly #intake: Intake;
  readonly #line: Line;
  readonly #deliver: (packet: Uint8Array) => void;
  /** The packets that have arrived and wait, oldest first. */
  readonly #packets: Uint8Array[] = [];
  /** What this connection has reserved among the uploads. */
  #reservedBytes = 0;
  #waiting: { readonly stage: Stage; readonly link: Link<Waiter> } | undefined;
  #resume: () => void = () => {};
  #idleChecks = 0;
  #isClosed = false;

  constructor(intake: Intake, line: Line, deliver: (packet: Uint8Array) => void) {
    this.#intake = intake;
    this.#line = line;
    this.#deliver = deliver;
  }

  /**
   * Call it after each chunk, with the size of the packet that is incomplete, or 0. If the result
   * is false, read no more until `resume` is called. A line of whole packets needn't call it.
   */
  mayRead(packetBytes: number, resume: () => void): boolean {
    this.#resume = resume;
    if (this.#waiting !== undefined || this.#isClosed) return false;
    this.#idleChecks = 0;
    if (packetBytes <= SMALL_BYTES || this.#reservedBytes > 0) return true;
    const { uploads, busy } = this.#intake;
    const reserve = (): void => {
      this.#reservedBytes = packetBytes;
      uploads.hold(packetBytes);
    };
    busy.add(this);
    if (uploads.admits(packetBytes)) reserve();
    else this.#wait(uploads, packetBytes, reserve);
    return this.#reservedBytes > 0;
  }

  received(packet: Uint8Array): void {
    if (
      packet.length <= UNCOUNTED_BYTES_MAX &&
      this.#reservedBytes === 0 &&
      this.#packets.length === 0
    ) {
      this.#deliver(packet);
    } else if (!this.#isClosed && this.#packets.push(packet) === 1) this.#pass();
  }

  closed(): void {
    this.#isClosed = true;
    this.#waiting?.stage.leave(this.#waiting.link);
    this.#waiting = undefined;
    this.#packets.length = 0;
    this.#endUpload();
    this.#intake.busy.delete(this);
  }

  check(haveOthersMoved: boolean): void {
    if (this.#waiting !== undefined) {
      if (haveOthersMoved) this.#idleChecks = 0;
      // The client's ping isn't read either, and it would take this member for dead.
      this.#line.send(SIGN_OF_LIFE);
    }
    if (++this.#idleChecks <= IDLE_CHECKS_MAX) return;
    this.#line.close();
    this.closed();
  }

  /** Delivers the packets that fit, and `admitted`, which has waited for its turn. */
  #pass(admitted?: Uint8Array): void {
    const { calls, busy } = this.#intake;
    for (let [packet] = this.#packets; packet !== undefined; [packet] = this.#packets) {
      const { length } = packet;
      const hasTurn = packet === admitted;
      if (length > UNCOUNTED_BYTES_MAX && !hasTurn && !calls.admits(length)) {
        busy.add(this);
        this.#wait(calls, length, () => this.#pass(this.#packets[0]));
        return;
      }
      this.#intake.hasMoved ||= hasTurn || length > PASSING_BYTES_MAX;
      this.#packets.shift();
      this.#endUpload();
      this.#deliver(packet);
    }
    busy.delete(this);
  }

  #wait(stage: Stage, bytes: number, go: () => void): void {
    const link = stage.join(bytes, () => {
      this.#waiting = undefined;
      this.#idleChecks = 0;
      go();
      this.#resume();
    });
    this.#waiting = { stage, link };
  }

  #endUpload(): void {
    this.#intake.uploads.release(this.#reservedBytes);
    this.#reservedBytes = 0;
  }
}

interface Waiter {
  readonly bytes: number;
  readonly go: () => void;
}

/** A limit in bytes, and the packets that wait for it. All sizes are those of packets. */
export class Stage {
  readonly #clock: Clock;
  readonly #bytesMax: number;
  readonly #reserveBytes: number;
  readonly #queue = new Chain<Waiter>();
  #bytes = 0;
  #passingBytes = 0;
  #isDue = false;

  /** Each packet takes `copies` times its size of the memory. */
  constructor(clock: Clock, memoryBytes: number, copies: number) {
    this.#clock = clock;
    this.#bytesMax = memoryBytes / copies;
    this.#reserveBytes = RESERVE_BYTES / copies;
  }

  /** Whether a packet that comes now needn't wait. */
  admits(bytes: number): boolean {
    return (this.#queue.size === 0 || bytes <= PASSING_BYTES_MAX) && this.#fits(bytes);
  }

  hold(bytes: number): void {
    this.#bytes += bytes;
    if (bytes <= PASSING_BYTES_MAX) this.#passingBytes += bytes;
  }

  release(bytes: number): void {
    this.#bytes -= bytes;
    if (bytes <= PASSING_BYTES_MAX) this.#passingBytes -= bytes;
    if (this.#isDue || this.#queue.size === 0) return;
    this.#isDue = true;
    // Not at once, because the caller may be amid the calls of the client that goes on.
    this.#clock.soon(() => this.#advance());
  }

  /** Calls `go` once the packet fits, unless it has left before. */
  join(bytes: number, go: () => void): Link<Waiter> {
    const link = new Link({ bytes, go });
    this.#queue.add(link);
    return link;
  }

  leave(link: Link<Waiter>): void {
    this.#queue.delete(link);
    this.release(0);
  }

  /** Two packets of one size always fit, and large ones never take the reserve. */
  #fits(bytes: number): boolean {
    if (this.#bytes + bytes <= this.#bytesMax) return true;
    if (bytes > PASSING_BYTES_MAX) return this.#bytes - this.#passingBytes <= bytes;
    return this.#passingBytes + bytes <= this.#reserveBytes;
  }

  #advance(): void {
    this.#isDue = false;
    for (let next = this.#queue.first; next && this.#fits(next.bytes); next = this.#queue.first) {
      this.#queue.shift();
      next.go();
    }
  }
}
