/** The state machine of the application that `npm run netns -- --application` runs. */

import { type Machine, machine } from "holdfast";

/** The lock that all processes want. While they have it, they append to the list of this name. */
export const LOCK = "till";

interface State {
  readonly lists: Map<string, string[]>;
}

interface Append {
  readonly key: string;
  readonly value: string;
}

export interface ListCommands {
  readonly append: (state: State, input: Append) => null;
}

export interface ListQueries {
  readonly read: (state: State, key: string) => readonly string[];
  readonly all: (state: State) => ReadonlyMap<string, readonly string[]>;
}

export const LISTS: Machine<State, ListCommands, ListQueries> = machine({
  state: (): State => ({ lists: new Map() }),
  commands: {
    append({ lists }: State, { key, value }: Append): null {
      const list = lists.get(key) ?? [];
      list.push(value);
      lists.set(key, list);
      return null;
    },
  },
  queries: {
    read: ({ lists }: State, key: string) => lists.get(key) ?? [],
    all: ({ lists }: State) => lists,
  },
});
