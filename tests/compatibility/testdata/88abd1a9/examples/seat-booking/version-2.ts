/** Version 2 counts the takings, and lets a guest give a seat back before the hold expires. */

import { nextVersion, Refused } from "holdfast";
import { claim, heldBy, overview, version1 } from "./version-1.ts";

const PRICE = 40;

export const version2 = nextVersion(version1, {
  upgrade: ({ seats }) => {
    const sold = [...seats.values()].filter(({ ticket }) => ticket !== undefined);
    return { seats, takings: PRICE * sold.length };
  },
  inputs: { release: claim },
  commands: {
    buy(hall, input, at) {
      if (heldBy(hall, input).ticket === undefined) hall.takings += PRICE;
      return version1.commands.buy(hall, input, at);
    },
    release(hall, input, at) {
      if (heldBy(hall, input).ticket !== undefined) throw new Refused("The seat is sold");
      at.cancel(`seat ${input.seat}`);
      hall.seats.delete(input.seat);
    },
  },
  queries: { hall: (hall) => ({ seats: overview(hall), takings: hall.takings }) },
});
