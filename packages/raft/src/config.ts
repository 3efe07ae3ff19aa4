/** The options of the core, with their units, defaults and checks. */

import { shareClasses } from "./copies.ts";
import { isNodeId, type Members, type NodeId } from "./entry.ts";

export interface RaftConfig {
  /** The id of this node. */
  readonly id: NodeId;
  /**
   * The members to start with if the disk has none. If there are no voters, the node stays passive
   * until the input `founded`.
   */
  readonly members: Members;
  /**
   * A follower that doesn't hear from a leader starts an election after a random time in
   * `[electionTimeoutMs, electionTimeoutMaxMs)` (§5.2). A follower that has heard from a leader
   * within `electionTimeoutMs` votes for no other node (§6). Default 1000.
   */
  readonly electionTimeoutMs: number;
  /** Must be above `electionTimeoutMs`. Default 2000. */
  readonly electionTimeoutMaxMs: number;
  /**
   * A leader sends a heartbeat to a peer that it has sent nothing for this long (§5.2).
   * Default 100.
   */
  readonly heartbeatMs: number;
  /**
   * Ask the voters before raising the term, so that a server that returns doesn't depose a leader
   * (thesis §9.6). Default true.
   */
  readonly preVote: boolean;
  /**
   * A leader steps down if it hasn't heard from a majority for `electionTimeoutMaxMs`
   * (thesis §6.2), or if a write to its disk has taken that long. Default true.
   */
  readonly checkQuorum: boolean;
  /**
   * A new leader appends an empty entry, so that entries of earlier terms commit at once (§8).
   * Default true. The course suite turns it off, because it checks indexes. A leader without it
   * can't confirm reads.
   */
  readonly noop: boolean;
  /** Maximum bytes of entries in an append-request. A larger entry is sent alone. Default 1 MiB. */
  readonly messageBytesMax: number;
  /** Maximum unanswered append-requests per peer. Default 64. */
  readonly windowMessages: number;
  /**
   * Once the unanswered entries to a peer reach this many bytes, the leader waits. Default 8 MiB.
   */
  readonly windowBytes: number;
  /** An append-request or chunk without an answer for this long counts as lost. Default 500. */
  readonly retransmitMs: number;
  /**
   * Minimum time between two append-requests with entries to the same peer. Lost entries and a new
   * leader's first heartbeat also wait this long, for new entries to travel with. Default 0: send
   * at once.
   */
  readonly coalesceMs: number;
  /**
   * A new commit index waits this long for entries to travel with; then it is sent alone. A peer
   * that forwarded a command learns at once that it is committed. Default 5; 0 never waits.
   */
  readonly commitIndexDelayMs: number;
  /** Maximum bytes of a command. Default 8 MiB. */
  readonly commandBytesMax: number;
  /**
   * A leader refuses proposals while this many bytes of its entries are not committed. Default
   * 64 MiB.
   */
  readonly uncommittedBytesMax: number;
  /**
   * The log keeps this many of the entries that a new snapshot covers, up to `trailingBytes`, so
   * that a follower that was away briefly doesn't need the snapshot. Default 5000; 0 keeps none.
   */
  readonly trailingEntries: number;
  /** Maximum bytes of the entries kept that way. Default 64 MiB. */
  readonly trailingBytes: number;
  /**
   * Maximum rate at which a leader sends a snapshot to a peer, in bytes per second. Keep it well
   * above the rate at which the log grows, or the peer never catches up. Default 0: no limit.
   */
  readonly snapshotBytesPerSecond: number;
  /**
   * Entries are applied only once they are on the local disk, not as soon as a majority has them.
   * The replica sets this for a state machine that keeps its state itself (machine-2). Default
   * false.
   */
  readonly applyAfterSync: boolean;
}

export const DEFAULTS: Omit<RaftConfig, "id" | "members"> = {
  electionTimeoutMs: 1000,
  electionTimeoutMaxMs: 2000,
  heartbeatMs: 100,
  preVote: true,
  checkQuorum: true,
  noop: true,
  messageBytesMax: 1 << 20,
  windowMessages: 64,
  windowBytes: 8 << 20,
  retransmitMs: 500,
  coalesceMs: 0,
  commitIndexDelayMs: 5,
  commandBytesMax: 8 << 20,
  uncommittedBytesMax: 64 << 20,
  trailingEntries: 5000,
  trailingBytes: 64 << 20,
  snapshotBytesPerSecond: 0,
  applyAfterSync: false,
};

/**
 * An option or an argument is invalid. The message names the field and the value; correct it.
 *
 * @example
 * ```ts
 * if (error instanceof ConfigError) console.error(`Correct ${error.field}`);
 * ```
 */
export class ConfigError extends Error {
  readonly code = "RAFT_CONFIG";
  readonly field: string;

  constructor(field: string, message: string) {
    super(`${field}: ${message}`);
    this.name = "ConfigError";
    this.field = field;
  }
}

shareClasses({ ConfigError });

export type ConfigOptions = {
  readonly [Name in Exclude<keyof RaftConfig, "id" | "members">]?: RaftConfig[Name] | undefined;
} & {
  readonly id: NodeId;
  readonly members: Members;
};

/** Adds the defaults and checks every option. Throws {@link ConfigError}. */
export function makeConfig(options: ConfigOptions): RaftConfig {
  // No spread first: on Node 20 each config would have a hidden class of its own, see STYLE.md.
  const { id, members, ...others } = options;
  const given = Object.entries(others).filter(([, value]) => value !== undefined);
  const config: RaftConfig = { id, members, ...DEFAULTS, ...Object.fromEntries(given) };
  checkMembers(config.members);
  need(isNodeId(config.id), "id", "must be a positive whole number", config.id);
  const counts = [
    "electionTimeoutMs",
    "electionTimeoutMaxMs",
    "heartbeatMs",
    "messageBytesMax",
    "windowMessages",
    "windowBytes",
    "retransmitMs",
    "commandBytesMax",
    "uncommittedBytesMax",
  ] as const;
  for (const field of counts) {
    need(
      Number.isSafeInteger(config[field]) && config[field] > 0,
      field,
      "must be a positive whole number",
      config[field],
    );
  }
  for (const field of [
    "coalesceMs",
    "commitIndexDelayMs",
    "trailingEntries",
    "trailingBytes",
    "snapshotBytesPerSecond",
  ] as const) {
    need(
      Number.isSafeInteger(config[field]) && config[field] >= 0,
      field,
      "must be a whole number, 0 or more",
      config[field],
    );
  }
  need(
    config.electionTimeoutMaxMs > config.electionTimeoutMs,
    "electionTimeoutMaxMs",
    "must exceed electionTimeoutMs: equal timeouts split every vote",
    config.electionTimeoutMaxMs,
  );
  need(
    config.heartbeatMs + config.coalesceMs < config.electionTimeoutMs,
    "heartbeatMs",
    "plus coalesceMs must be below electionTimeoutMs, or followers try to replace a live leader",
    config.heartbeatMs,
  );
  return config;
}

/** Throws {@link ConfigError} unless the voters are valid ids, sorted and without duplicates. */
export function checkMembers(members: Members): void {
  let before = 0;
  for (const voter of members.voters) {
    need(isNodeId(voter), "members", "ids must be positive whole numbers", voter);
    need(voter > before, "members", "ids must be sorted and different", voter);
    before = voter;
  }
}

function need(condition: boolean, field: string, rule: string, value: number): void {
  if (!condition) throw new ConfigError(field, `${rule}, got ${value}`);
}
