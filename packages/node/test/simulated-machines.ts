/** State machines with and without mistakes. The simulator's README shows the marked one. */

import { machine, Refused } from "holdfast";

export const counter = machine({
  state: () => ({ total: 0 }),
  commands: { add: (state, n: number) => (state.total += n) },
});

// README: a variable outside the state
let next = 1;
const tickets = machine({
  state: () => ({ guests: [] as string[] }),
  commands: {
    buy({ guests }, guest: string) {
      guests.push(guest);
      return { ticket: next++, guest };
    },
  },
});

// README: end

export { tickets };

export const stock = machine({
  atomic: false,
  state: () => ({ left: 50 }),
  commands: {
    take(state, pieces: number) {
      state.left -= pieces;
      if (state.left < 0) throw new Refused("Sold out");
    },
  },
});

export const till = machine({
  state: () => ({ euros: 0, sales: 0 }),
  commands: {
    pay(state, euros: number) {
      state.sales++;
      state.euros += euros;
      return state.euros;
    },
  },
  snapshot: ({ euros }) => [new TextEncoder().encode(String(euros))],
  restore: async (chunks) => {
    const decoder = new TextDecoder();
    let text = "";
    for await (const chunk of chunks) text += decoder.decode(chunk, { stream: true });
    return { euros: Number(text), sales: 0 };
  },
});
