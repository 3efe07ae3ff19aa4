/**
 * What clients of the key-value store may see. A write returns the value that it replaces, so a
 * lost write shows even if a later one has replaced it.
 */

import { type Model, type ObservedOutput, UNKNOWN } from "@holdfast/linearizability";

/** Writes `value`, or only reads if it is null. */
export interface StoreInput {
  readonly key: string;
  readonly value: string | null;
}

/** The value before, or null if there was none. */
export type StoreOutput = string | null;

export const STORE: Model<StoreInput, StoreOutput, StoreOutput> = {
  name: "key-value store",
  init: () => null,
  step: (state, { value }, output) => {
    if (output !== UNKNOWN && output !== state) return undefined;
    return value ?? state;
  },
  key: (state) => state,
  isReadOnly: ({ value }) => value === null,
  partition: ({ key }) => key,
  hints: (observations) => {
    const seen = new Set(observations.map(({ output }) => output));
    return {
      // Each value is written once. If no client has seen it, it explains nothing.
      relevance: ({ value }) => (value !== null && seen.has(value) ? "individual" : "none"),
    };
  },
  describe: ({ key, value }, output) => {
    const call = value === null ? `get(${key})` : `put(${key}, ${value})`;
    return `${call} -> ${shown(output)}`;
  },
  show: shown,
};

function shown(output: ObservedOutput<StoreOutput>): string {
  return output === UNKNOWN ? "?" : String(output);
}
