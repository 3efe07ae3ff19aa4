/** Version 2 counts the takings, and lets a guest give a seat back before the hold expires. */

import { machine, Refused } from "holdfast";
import { claim, type Hall, heldBy, holdRequest, overview, version1 } from "./version-1.ts";

const PRICE = 40;

export const version2 = machine({
  version: 2,
  previous: version1,
  state: (): Hall & { takings: number } => ({ seats: new Map(), takings: 0 }),
  upgrade: ({ seats }) => {
    const sold = [...seats.values()].filter(({ ticket }) => ticket !== undefined);
    return { seats, takings: PRICE * sold.length };
  },
  inputs: { hold: holdRequest, buy: claim, release: claim },
  commands: {
    ...version1.commands,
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
