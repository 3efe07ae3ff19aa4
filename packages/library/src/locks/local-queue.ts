/**
 * The calls of this process that wait for one name with the same permits, in the order of their
 * keys. None has its turn before an earlier one, so only the first watches and reads (locks-10).
 */

import { type Latch, latch } from "../waiting/signals.ts";

export interface Place {
  readonly token: number;
  /** Opens when no earlier call waits. */
  readonly first: Latch;
  before: Place | undefined;
  after: Place | undefined;
}

export class LocalQueue {
  size = 0;
  /** No key of the name's queue is older. So reads can skip older keys below the name. */
  oldest = 0;
  #last: Place | undefined;

  /** Whether at least `count` calls are known to wait before the token. */
  hasBefore(token: number, count: number): boolean {
    return this.size >= count && (this.#last?.token ?? token) < token;
  }

  join(token: number): Place {
    const place: Place = { token, first: latch(), before: this.#last, after: undefined };
    // Answers may overtake each other.
    while (place.before !== undefined && place.before.token > token) {
      place.after = place.before;
      place.before = place.before.before;
    }
    this.#link(place.before, place);
    this.#link(place, place.after);
    this.size++;
    return place;
  }

  leave({ before, after }: Place): void {
    this.#link(before, after);
    this.size--;
  }

  #link(before: Place | undefined, after: Place | undefined): void {
    if (before === undefined) after?.first.open();
    else before.after = after;
    if (after === undefined) this.#last = before;
    else after.before = before;
  }
}
