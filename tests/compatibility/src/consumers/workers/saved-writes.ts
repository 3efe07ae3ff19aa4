/** Reads the final state of a directory whose workers have stopped. */

import { machine, nextVersion, open } from "holdfast";

/** Resolves with the names of all writes, in their order. */
export async function savedWrites(dir: string): Promise<readonly string[]> {
  // A replay with these commands rebuilds nothing, so the writes can only be in a saved state.
  const commands = { append1: () => 0, append2: () => 0 };
  const first = machine({ state: (): string[] => [], commands, queries: { all: (ids) => ids } });
  const log = { debug() {}, info() {}, warn() {}, error() {} };
  await using member = await open({ dir, log, machine: nextVersion(first, {}) });
  return await member.ask.all();
}
