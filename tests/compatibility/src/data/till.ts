/** An application whose second version waits for its activation. */

import { type Machine, machine, nextVersion } from "holdfast";

interface Till {
  readonly sales: string[];
}

export type TillCommands = { sell(state: Till, item: string): void };
export type TillQueries = { sales(state: Till): string[] };

export const TILL: Machine<Till, TillCommands, TillQueries> = machine({
  state: (): Till => ({ sales: [] }),
  commands: { sell: (state: Till, item: string): void => void state.sales.push(item) },
  queries: { sales: (state: Till): string[] => state.sales },
});

export const WAITING_TILL: Machine<Till, TillCommands, TillQueries> = nextVersion(TILL, {
  activation: "manual",
  upgrade: (old) => ({ sales: old.sales.map((item) => `${item}, converted`) }),
  commands: { sell: (state, item: string): void => void state.sales.push(`${item}, version 2`) },
});

/** Only member 3 has this quota. The other members remember it while member 3 is down. */
export const LOW_QUOTA_BYTES = 200_000;
