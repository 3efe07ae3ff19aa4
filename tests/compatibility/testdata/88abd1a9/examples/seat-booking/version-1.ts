/** Version 1: a guest holds a seat for a while, and then buys it or loses it. */

import { machine, Refused } from "holdfast";
import { z } from "zod";

export interface Booking {
  readonly guest: string;
  /** Known only to the guest. */
  readonly hold: string;
  ticket?: string;
  wish?: unknown;
}

export interface Hall {
  readonly seats: Map<number, Booking>;
}

export class SeatTaken extends Refused {
  override readonly code = "SEAT_TAKEN";
  readonly seat: number;

  constructor(seat: number) {
    super(`Seat ${seat} is taken`);
    this.seat = seat;
  }
}

const seat = z.int().min(1).max(5000);
const guest = z.string().min(1).max(100);
const holdRequest = z.object({ seat, guest, forMs: z.int().min(1).max(600_000) });
export const claim = z.object({ seat, hold: z.uuid() });

/** Refuses unless this is the current hold on the seat. */
export function heldBy({ seats }: Hall, { seat, hold }: z.infer<typeof claim>): Booking {
  const booking = seats.get(seat);
  if (booking?.hold !== hold) throw new Refused(`You don't hold seat ${seat}`);
  return booking;
}

/** Without the secrets of holds. Wishes are text, so that none makes the answer too deep. */
export function overview({ seats }: Hall) {
  return [...seats].map(([seat, { guest, ticket, wish }]) => {
    return { seat, guest, ticket, wish: JSON.stringify(wish) };
  });
}

export const version1 = machine({
  state: (): Hall => ({ seats: new Map() }),
  inputs: { hold: holdRequest, buy: claim },
  commands: {
    hold({ seats }, { seat, guest, forMs }, at) {
      if (seats.has(seat)) throw new SeatTaken(seat);
      const hold = at.uuid();
      seats.set(seat, { guest, hold });
      at.schedule(`seat ${seat}`, { afterMs: forMs, command: "expire", input: seat });
      return { seat, hold };
    },
    /** A guest who got no answer can ask again, and gets the same ticket. */
    buy(hall, input, at) {
      const booking = heldBy(hall, input);
      at.cancel(`seat ${input.seat}`);
      booking.ticket ??= at.uuid();
      return { seat: input.seat, ticket: booking.ticket };
    },
    expire({ seats }, seat: number) {
      seats.delete(seat);
    },
    /** Has no schema: a body such as `null` makes it throw, which fails only that request. */
    wish({ seats }, { seat, wish }: { seat: number; wish: unknown }) {
      const booking = seats.get(seat);
      if (booking === undefined) throw new Refused("This seat isn't booked");
      booking.wish = wish;
    },
  },
  queries: { hall: (hall) => ({ seats: overview(hall) }) },
});
