/** The state machine of the replicas, in its first release and in the next one. */

import type { ClusterHandle } from "@holdfast/library";
import { type Machine, machine, nextVersion } from "@holdfast/library";
import type { ServicePlan } from "./plan.ts";

export interface State {
  /** The commands that have taken effect, in order. */
  lines: number[];
  /** Each version adds another amount, so this shows which version has run each command. */
  total: number;
  upgrades: number;
}

/** Both return the place of their line, from 1. The first release lacks `note`. */
type Commands = Readonly<Record<"write" | "note", (state: State, id: number) => number>>;
type Queries = { readonly state: (state: State) => State };

export type Handle = ClusterHandle<State, Commands, Queries>;
export type Release = "first" | ServicePlan["change"];

/** Each command calls `work`, which may spend CPU time. */
export function machineOf(release: Release, work: () => void): Machine<State, object, Queries> {
  const adding = (amount: number) => (state: State, id: number) => {
    work();
    state.total += amount;
    return state.lines.push(id);
  };
  const first = machine({
    state: (): State => ({ lines: [], total: 0, upgrades: 0 }),
    commands: { write: adding(1) },
    queries: { state: (state) => state },
  });
  if (release === "first") return first;
  if (release === "command") return { ...first, commands: { write: adding(1), note: adding(1) } };
  return nextVersion(first, {
    // The state shows an upgrade, and a cluster that begins with this version has had none.
    state: first.state,
    upgrade: (old: State) => ({ ...old, upgrades: old.upgrades + 1 }),
    commands: { write: adding(100), note: adding(100) },
  });
}
