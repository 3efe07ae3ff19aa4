/** A connection between a client and a member, which can stall and break. */

import type { Line, LineEvents } from "@holdfast/library";
import type { Remote } from "@holdfast/member";
import type { Scheduler } from "@holdfast/virtual";
import type { Program } from "./program.ts";

interface End {
  readonly program: Program;
  readonly events: Pick<LineEvents, "received" | "closed"> & Partial<LineEvents>;
  isClosed: boolean;
  /** When the last packet to this end arrives. */
  busyUntil: number;
}

export class Connection {
  readonly client: Program;
  /** The client's side. */
  readonly line: Line;
  /** Since when everything that is sent disappears unnoticed; Infinity if it doesn't. */
  stalledAt: number = Number.POSITIVE_INFINITY;
  readonly #scheduler: Scheduler;
  readonly #delayMs: () => number;
  readonly #near: End;
  #far: End | undefined;

  constructor(scheduler: Scheduler, client: Program, events: LineEvents, delayMs: () => number) {
    this.#scheduler = scheduler;
    this.#delayMs = delayMs;
    this.client = client;
    this.#near = { program: client, events, isClosed: false, busyUntil: 0 };
    this.line = this.#lineOf(this.#near, () => this.#far);
  }

  get member(): Program | undefined {
    return this.#far?.program;
  }

  get isStalled(): boolean {
    return this.stalledAt !== Number.POSITIVE_INFINITY;
  }

  get isOpenAtClient(): boolean {
    return isOpen(this.#near);
  }

  get isOpenAtMember(): boolean {
    return this.#far !== undefined && isOpen(this.#far);
  }

  /** Completes the dial. Without a member that listens, it is refused. */
  accept(member: Program | undefined, remote: Remote): void {
    const port = member?.member?.isClosed === false ? member.member.parts?.peerPort : undefined;
    if (member === undefined || port === undefined || !this.isOpenAtClient) {
      this.#end(this.#near, "connection refused");
      return;
    }
    const served: { events?: End["events"] } = {};
    const events: End["events"] = {
      received: (packet) => served.events?.received(packet),
      closed: (why) => served.events?.closed(why),
    };
    const far = { program: member, events, isClosed: false, busyUntil: 0 };
    this.#far = far;
    const line = this.#lineOf(far, () => this.#near);
    member.process.deliver("io", () => {
      served.events = port.serve(line, remote);
    });
    this.#carry(this.#near, () => this.#near.events.opened?.());
  }

  stall(): void {
    this.stalledAt = Math.min(this.stalledAt, this.#scheduler.now);
  }

  /** Loses what is on its way. Both ends notice. */
  reset(): void {
    this.stall();
    this.#end(this.#near, "reset");
    if (this.#far !== undefined) this.#end(this.#far, "reset");
  }

  #lineOf(own: End, other: () => End | undefined): Line {
    const toOther = (run: (end: End) => void): void => {
      const end = other();
      if (end !== undefined && !own.isClosed) this.#carry(end, () => run(end));
    };
    return {
      send: (packet) =>
        toOther(({ events, program }) => {
          program.spend("messageMs");
          events.arriving?.();
          events.received(packet);
        }),
      drained: () => Promise.resolve(),
      close: () => {
        toOther((end) => this.#end(end, "closed"));
        if (own === this.#near) own.isClosed = true;
        else this.#end(own, "closed");
      },
    };
  }

  /** Keeps the order of packets. */
  #carry(to: End, run: () => void): void {
    const { now } = this.#scheduler;
    to.busyUntil = Math.max(to.busyUntil + 0.01, now + this.#delayMs());
    this.#scheduler.after(to.busyUntil - now, () => {
      if (this.isStalled) return;
      to.program.process.deliver("io", () => {
        if (!to.isClosed) run();
      });
    });
  }

  #end(end: End, why: string): void {
    this.#scheduler.after(0, () =>
      end.program.process.deliver("io", () => {
        if (end.isClosed) return;
        end.isClosed = true;
        end.events.closed(why);
      }),
    );
  }
}

function isOpen({ isClosed, program }: End): boolean {
  return !isClosed && program.process.isAlive;
}
