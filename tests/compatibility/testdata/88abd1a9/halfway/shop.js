/** A machine whose commands throw and refuse halfway, for release 0.10 and for later ones. */

import { machine, Refused } from "holdfast";

export const shop = machine({
  state: () => ({ seats: new Set(["1A", "1B", "1C", "1D"]), euros: 0, reminded: 0, codes: 0 }),
  commands: {
    book(state, euros, at) {
      const [seat] = state.seats;
      state.seats.delete(seat);
      state.euros += euros;
      at.schedule(`${seat}`, { afterMs: 1, command: "remind" });
      if (euros < 10) throw new Refused("A seat costs 10 euros");
      if (euros > 10) throw new TypeError("No change");
    },
    remind(state) {
      state.reminded++;
      throw new Error("The reminder fails");
    },
    // From format 7 on, this throws before it counts.
    drawCode(state) {
      crypto.randomUUID();
      state.codes++;
    },
  },
  queries: { all: (state) => ({ ...state, seats: [...state.seats] }) },
});
