/** `makeConfig` and `createRaft`, also with the arguments and fields of release fc882c7. */

import { type ConfigOptions, makeConfig as checkedConfig, type RaftConfig } from "../config.ts";
import type { Members } from "../entry.ts";
import { membersOf } from "../membership.ts";
import { createRaft as createState, type Raft, type Restored } from "../state.ts";
import { deadlineOf } from "../timer.ts";

/** One function for all nodes, so that they keep one shape. */
const DEADLINE = {
  get(this: Raft): number {
    return deadlineOf(this);
  },
};

/** Adds the defaults and checks every option; of `members`, too. Throws `ConfigError`. */
export function makeConfig(
  options: Omit<ConfigOptions, "members"> & {
    readonly members: Pick<Members, "voters"> & Partial<Members>;
  },
): RaftConfig {
  return checkedConfig({ ...options, members: { ...membersOf([]), ...options.members } });
}

/**
 * Creates a node as it is after a start: a follower that knows no leader. Throws `ConfigError` for
 * an invalid option, and `InvariantError` if the restored state contradicts itself.
 */
export function createRaft(
  config: RaftConfig,
  restored: Restored,
  now: number,
): Raft & {
  /** @deprecated Use `deadlineOf(raft)`. */
  readonly deadline: number;
} {
  const raft = Object.defineProperty(createState(config, restored, now), "deadline", DEADLINE);
  return raft as Raft & { readonly deadline: number };
}
