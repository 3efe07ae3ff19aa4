/**
 * Decides whether a node can be relied on: it runs, hears the other nodes, and applies entries soon
 * after they are committed.
 */

import type { Index, Raft, Term } from "@holdfast/raft";
import { isMajority, receiversOf } from "@holdfast/raft";
import { listed } from "./basics/identity-errors.ts";
import { numberOf } from "./basics/node-id.ts";
import { isOutside } from "./identity/member-records.ts";
import type { Neighborhood } from "./identity/neighborhood.ts";
import type { Listing } from "./identity/waits.ts";
import { replacementsIn, silenceMsOf } from "./identity/withdrawals.ts";
import type { ApplyPump } from "./machine/apply-pump.ts";
import type { Network } from "./ports.ts";
import type { InternalStatus } from "./status.ts";

/**
 * How long committed entries may wait for the state machine before the node reports trouble. Long
 * enough for a snapshot or a burst.
 */
export const BEHIND_MS = 5000;

/**
 * Silence is reported after two missed heartbeats, but never before `SILENCE_MS`: on a busy machine
 * a process may not run for a while.
 */
const HEARTBEATS = 3;
const SILENCE_MS = 300;

/** Tracks how far the state machine lags behind the log of the cluster. */
export class CatchUp {
  /** When this node last led or heard from a leader. Undefined if it never has. */
  ledAt: number | undefined;
  /** The commit index in the last request of a leader. The local log may end before it. */
  leaderCommit: Index = 0;
  /** The index to apply up to; undefined until a leader has reported its commit index. */
  #goal: Index | undefined;
  #term: Term = 0;
  /** When the node last caught up, or first got a goal. */
  #setAt = 0;
  /** False after a start, until the first goal is reached. */
  #isReady = false;

  /**
   * Called often. `goal` is the commit index that the leader of `term` reports; a leader itself
   * uses its last index. Entries of an old term may get lost, so a new term replaces the goal.
   */
  note(goal: Index, term: Term, applied: Index, now: number): void {
    this.ledAt = now;
    const isReached = this.#goal !== undefined && applied >= this.#goal;
    if (isReached) this.#isReady = true;
    if (isReached || this.#goal === undefined) this.#setAt = now;
    else if (term === this.#term) return;
    this.#goal = goal;
    this.#term = term;
  }

  /** Whether a node that has applied this much has caught up with a leader since its start. */
  hasReached(applied: Index): boolean {
    return this.#isReady || (this.#goal !== undefined && applied >= this.#goal);
  }

  /** The index that this node should have applied by now; undefined if it keeps up. */
  overdue(applied: Index, now: number): Index | undefined {
    if (this.#goal === undefined || applied >= this.#goal) return undefined;
    return this.#isReady && now - this.#setAt <= BEHIND_MS ? undefined : this.#goal;
  }
}

/** What the trouble of a node depends on, besides its status. */
export interface Circumstances {
  readonly raft: Raft;
  readonly network: Pick<Network, "acknowledgedMsAgo">;
  readonly now: number;
  /** Why the node doesn't take part in a cluster yet. */
  readonly waiting: string | undefined;
  /** See `Handshakes.listing`. */
  readonly listing: Listing["record"] | "pending" | undefined;
  /** Only with discovery, where the leader adds a node that isn't a member without a command. */
  readonly neighborhood?: Pick<Neighborhood, "otherCluster"> | undefined;
  /** See {@link CatchUp.overdue}. */
  readonly overdue: Index | undefined;
  readonly pump: Pick<ApplyPump<unknown>, "busySince" | "restoring" | "lastSlice">;
}

type Trouble = readonly [code: NonNullable<InternalStatus["troubleCode"]>, text: string];

/** What `status().trouble` says, as the predicate of a sentence about this node, and its code. */
export function troubleOf(
  status: Omit<InternalStatus, "trouble">,
  circumstances: Circumstances,
): Trouble | undefined {
  const { state, failure, leader, applied, isDiskFull, diskWaitMs } = status;
  const { raft, now, waiting, overdue, pump } = circumstances;
  if (failure !== undefined) return ["stopped", `has stopped: ${failure}`];
  if (state !== "running") return ["closed", `is ${state}`];
  if (isDiskFull) return ["disk-full", "has no space left on its disk"];
  if (waiting !== undefined) return ["no-cluster", waiting];
  if (diskWaitMs > raft.config.electionTimeoutMs)
    return ["disk-silent", "gets no response from its disk"];
  const silence = leader === 0 ? leaderless(circumstances) : silenceOf(circumstances);
  if (silence !== undefined) return causeOf(silence, circumstances);
  if (isJoining(raft)) return ["joining", joining(raft)];
  if (pump.busySince !== undefined && now - pump.busySince > silenceMs(raft)) {
    return pump.restoring === undefined
      ? ["busy", `is still busy applying what follows entry ${applied}`]
      : ["busy", `is loading the snapshot up to entry ${pump.restoring}`];
  }
  if (overdue !== undefined)
    return ["behind", `has applied entries only up to ${applied} of ${overdue}`];
  // A directory whose replacement was withdrawn may catch up, but the cluster can't count on it.
  if (isOutside(raft)) return ["not-a-member", outside(circumstances)];
  const stuck = stuckReplacement(circumstances);
  return stuck === undefined ? undefined : ["replacing", stuck];
}

/** Only the leader and the old directory report it, so that the other members stay ready. */
function stuckReplacement({ raft, network }: Circumstances): string | undefined {
  const { log, config } = raft;
  if (log.members.goal.length === 0) return undefined;
  for (const { old, next } of replacementsIn(log.members)) {
    if (old === config.id) {
      return "is being replaced by a new directory with its number, and stays only if that is gone";
    }
    if (silenceMsOf(raft, network, next) > config.electionTimeoutMaxMs) {
      return (
        `can't complete the replacement of ${listed([old])}: the new directory doesn't answer, ` +
        "and the replacement is withdrawn unless it comes back"
      );
    }
  }
  return undefined;
}

function leaderless({ neighborhood }: Circumstances): string {
  const other = neighborhood?.otherCluster;
  return other === undefined ? "knows no leader" : `knows no leader, and ${other}`;
}

function causeOf(silence: string, circumstances: Circumstances): Trouble {
  const { raft, now, pump } = circumstances;
  if (isOutside(raft)) return ["not-a-member", outside(circumstances)];
  const { tookMs, end } = pump.lastSlice;
  const isHeldUp = tookMs > raft.config.heartbeatMs && now - end <= silenceMs(raft);
  // What the others have sent had to wait, so their silence says nothing about them.
  return isHeldUp
    ? ["busy", `is held up by its own commands: the last one took ${Math.round(tookMs)} ms`]
    : [raft.role.kind === "leader" ? "no-quorum" : "no-leader", silence];
}

/** A node that joins is outside too, until its log reaches the entry that added it. */
function outside({ raft: { log, config }, listing, neighborhood }: Circumstances): string {
  // A node that has just been taken in may first hear from a member that doesn't know that yet.
  if (listing === "own" || listing === "vacant" || log.lastIndex === 0) {
    return "is joining its cluster, and only has to wait for the leader";
  }
  if (listing === "pending") return "is asking the others whether it is a member of the cluster";
  const replaces =
    `isn't a member of the cluster: it takes the place of the current ${listed([config.id])} ` +
    "when that is gone for a minute";
  if (listing === "other") return replaces;
  if (neighborhood) return "isn't a member of the cluster, and waits for the leader to admit it";
  if (listing === "none" || !receiversOf(log.members).map(numberOf).includes(numberOf(config.id))) {
    return (
      "was removed from the cluster, or has lost its leader while joining: if `holdfast member list` " +
      "doesn't show it, stop it or take it back with `holdfast member add`"
    );
  }
  return `${replaces}; if there is none, run \`holdfast member add\``;
}

/**
 * Until the change is complete, the majority that counts may be that of the old voters. If one of
 * them was lost and another one were replaced now, there would be none.
 */
function isJoining({ log, config }: Raft): boolean {
  const { voters, outgoing, goal } = log.members;
  const current = outgoing.length > 0 ? outgoing : voters;
  return goal.includes(config.id) && !current.includes(config.id);
}

/** The members of one change get their votes together, so each waits for the others. */
function joining({ log, config }: Raft): string {
  const { voters, goal } = log.members;
  const others = goal.filter((id) => id !== config.id && !voters.includes(id));
  const rest = others.length > 0 ? `, and start or remove ${listed(others)}` : "";
  return `is still joining: keep all members running${rest}`;
}

function silenceMs({ config }: Raft): number {
  return Math.max(SILENCE_MS, HEARTBEATS * config.heartbeatMs);
}

/** A leader that reaches no majority, or a follower that doesn't hear its leader. */
function silenceOf({ raft, network, now }: Circumstances): string | undefined {
  const { role } = raft;
  const limitMs = silenceMs(raft);
  if (role.kind === "follower" && now - role.heardAt > limitMs) {
    return `hears nothing from its leader, ${listed([role.leader])}`;
  }
  if (role.kind !== "leader") return undefined;
  // Measured from the leader's last step, at most a heartbeat ago, so that a pause of this process
  // doesn't count: the answers may already be here. A peer with a slow disk answers late, but its
  // network acknowledges in time.
  const silent = role.peers.filter(({ id, heardAt }) => {
    const acknowledgedMsAgo = network.acknowledgedMsAgo?.(id) ?? Number.POSITIVE_INFINITY;
    return raft.now - heardAt > limitMs && acknowledgedMsAgo > limitMs;
  });
  const silentIds = silent.map(({ id }) => id);
  if (isMajority(raft.log.members, (id) => !silentIds.includes(id))) return undefined;
  return `reaches no majority: no answer from ${listed(silentIds)}`;
}
