/** The application of the recipe `activation`: a journal that shows which code wrote each line. */

import type { ClusterHandle } from "@holdfast/library";
import { type At, type Machine, nextVersion } from "@holdfast/library";

/** The version that the cluster ran, and the version in which the command was written. */
export type Line = readonly [running: number, logic: number];

interface State {
  readonly lines: Map<number, Line[]>;
  /** The versions whose `upgrade` has run. */
  readonly upgrades: readonly number[];
}

type Write = (state: State, id: number, at: At) => Line;
/** Version N also adds the command `writeN`. */
type Commands = { readonly write: Write; readonly [name: string]: Write };
type Queries = { readonly all: (state: State) => State };

export type Journal = Machine<State, Commands, Queries>;
export type JournalHandle = ClusterHandle<State, Commands, Queries>;

export const FIRST_JOURNAL: Journal = {
  state: () => ({ lines: new Map(), upgrades: [] }),
  commands: { write: writeOf(1) },
  queries: { all: (state) => state },
};

export function versionOf({ version = 1 }: { readonly version?: number | undefined }): number {
  return version;
}

/** With `old`, the new version returns to that logic, as the advice after a late rollback says. */
export function nextJournal(previous: Journal, old?: Journal): Journal {
  const version = versionOf(previous) + 1;
  const write = writeOf(version);
  // The names of the commands are computed, so the compiler can't follow them.
  const derive = nextVersion as (previous: Journal, changes: Partial<Journal>) => Journal;
  return derive(previous, {
    activation: "manual",
    upgrade: ({ lines, upgrades }: State) => ({ lines, upgrades: [...upgrades, version] }),
    commands: old?.commands ?? { write, [`write${version}`]: write },
  });
}

function writeOf(logic: number): Write {
  return ({ lines }, id, { version }) => {
    lines.set(id, [...(lines.get(id) ?? []), [version, logic]]);
    return [version, logic];
  };
}
