/**
 * Connects a client with the member in its own process, without a socket. The packets are those of
 * any other client, so the member applies the same rules to them.
 *
 * A call reaches the member as soon as the caller's code has returned. Every answer waits for a
 * turn of the event loop. Otherwise a loop of calls that need no disk would starve the timers and
 * sockets on which all leases depend. The limits below do what the buffers of a socket would do.
 */

import { type Line, type LineEvents, latch } from "@holdfast/library";
import type { Certificate, PeerPort } from "@holdfast/member";
import { systemClock } from "../system/clock.ts";
import { contexts } from "../system/contexts.ts";

/** Bytes that pass in each direction in one turn. The last packet may exceed this. */
const TURN_BYTES = 1 << 20;
/** The member gets no more calls while more than this waits for the client. */
const WAITING_BYTES_MAX = 1 << 20;
/** With no more than this waiting, the member's end counts as drained. */
const DRAINED_BYTES = 1 << 16;

const { soon } = systemClock();

/** The client's end of the connection. */
export class MemoryLine implements Line {
  readonly #events: LineEvents;
  readonly #member: ReturnType<PeerPort["serve"]>;
  readonly #calls = new Packets();
  readonly #answers = new Packets();
  /** Bytes of calls that may still pass before the next turn. */
  #bytesLeft = TURN_BYTES;
  #drain: ReturnType<typeof latch> | undefined;
  #isTurnDue = false;
  #state: "open" | "closing" | "closed" = "open";

  /** Calls `events` later, never at once. */
  constructor(port: Pick<PeerPort, "serve">, events: LineEvents, certificate?: Certificate) {
    this.#events = events;
    soon(() => this.#state === "open" && events.opened());
    const memberEnd: Line = {
      send: (packet) => this.#answer(packet),
      drained: () => this.#answersDrained(),
      close: () => this.close(),
    };
    this.#member = port.serve(memberEnd, { isOnThisMachine: true, certificate });
  }

  send(packet: Uint8Array): void {
    if (this.#state !== "open") return;
    const isFirst = this.#calls.isEmpty;
    this.#calls.add(packet);
    // The member must not inherit the asynchronous context of whoever has called first.
    if (isFirst) contexts.detach(() => void Promise.resolve().then(() => this.#passCalls()));
  }

  /** A client limits its calls by itself. */
  async drained(): Promise<void> {}

  /** The answers that the member has given so far still arrive. */
  close(): void {
    if (this.#state !== "open") return;
    this.#state = "closing";
    this.#awaitTurn();
  }

  #answer(packet: Uint8Array): void {
    if (this.#state !== "open") return;
    this.#answers.add(packet);
    this.#awaitTurn();
  }

  async #answersDrained(): Promise<void> {
    if (this.#answers.bytes <= DRAINED_BYTES) return;
    this.#drain ??= latch();
    await this.#drain.opened;
  }

  #passCalls(): void {
    if (this.#state === "open" && this.#answers.bytes <= WAITING_BYTES_MAX) {
      for (const packet of this.#calls.take(this.#bytesLeft)) {
        this.#bytesLeft -= packet.length;
        this.#member.received(packet);
      }
    }
    if (!this.#calls.isEmpty) this.#awaitTurn();
  }

  #awaitTurn(): void {
    if (this.#isTurnDue || this.#state === "closed") return;
    this.#isTurnDue = true;
    soon(() => this.#turn());
  }

  #turn(): void {
    this.#isTurnDue = false;
    this.#bytesLeft = TURN_BYTES;
    if (this.#state === "closed") return;
    if (!this.#answers.isEmpty) this.#events.arriving();
    for (const packet of this.#answers.take(TURN_BYTES)) this.#events.received(packet);
    if (this.#answers.bytes <= DRAINED_BYTES) {
      this.#drain?.open();
      this.#drain = undefined;
    }
    this.#passCalls();
    if (!this.#answers.isEmpty) this.#awaitTurn();
    else if (this.#state === "closing") this.#end();
  }

  #end(): void {
    this.#state = "closed";
    this.#member.closed();
    this.#events.closed("it has closed the connection");
  }
}

class Packets {
  bytes = 0;
  readonly #waiting: Uint8Array[] = [];

  get isEmpty(): boolean {
    return this.#waiting.length === 0;
  }

  add(packet: Uint8Array): void {
    this.#waiting.push(packet);
    this.bytes += packet.length;
  }

  /** Removes the oldest packets, until they have at least this size. */
  take(bytes: number): readonly Uint8Array[] {
    let [count, taken] = [0, 0];
    for (const { length } of this.#waiting) {
      if (taken >= bytes) break;
      taken += length;
      count++;
    }
    this.bytes -= taken;
    return this.#waiting.splice(0, count);
  }
}
