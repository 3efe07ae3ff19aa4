/** An application whose command a reader can change, to show which state a start has used. */

import { type Machine, machine } from "holdfast";

interface Account {
  readonly fees: number[];
  readonly documents: Map<number, string>;
}

export type FeeCommands = {
  charge(state: Account, cents: number): void;
  file(state: Account, document: { slot: number; text: string }): void;
};
export type FeeQueries = {
  fees(state: Account): number[];
  documents(state: Account): string[];
};

/** The writers charge 1 percent. */
export function fees(percent = 1): Machine<Account, FeeCommands, FeeQueries> {
  return machine<Account, FeeCommands, FeeQueries>({
    state: () => ({ fees: [], documents: new Map() }),
    commands: {
      charge(state, cents) {
        state.fees.push((cents * percent) / 100);
      },
      file({ documents }, { slot, text }) {
        documents.set(slot, text);
      },
    },
    queries: {
      fees: (state) => state.fees,
      documents: ({ documents }) =>
        Array.from(documents.values(), (text) => `${text.slice(0, 4)} ${text.length}`),
    },
  });
}
