/**
 * Tells which replicas have had no reason to lose a lease. Faults of a minority are no reason, and
 * neither are scaling, changes of votes, hand-overs, or elections (locks-13).
 */

import type { NodeId } from "@holdfast/raft";
import { isMajority, receiversOf } from "@holdfast/raft";
import type { Fleet } from "../fleet.ts";
import type { Instance } from "../instance.ts";

/** Shorter than any fault. */
const TICK_MS = 250;
/** The default TTL. Nothing that has happened earlier can end a lease. */
export const TTL_MS = 10_000;
/** The longest election timeout, and the votes. */
const ELECTION_MS = 2250;

export class Steadiness {
  readonly #fleet: Fleet;
  /** When each replica caught up with its cluster after its last fault. */
  readonly #since = new WeakMap<Instance, number>();
  /** The recent ticks at which no working member was leading. */
  #unled: number[] = [];
  /** When the cluster as a whole last had a reason not to serve. */
  #upsetAt = 0;
  #slowElectionAt = Number.NEGATIVE_INFINITY;

  constructor(fleet: Fleet) {
    this.#fleet = fleet;
    this.#tick();
  }

  /** Whether the cluster owes this replica its service, and has done so since `fromMs`. */
  isSince(instance: Instance, fromMs: number): boolean {
    const since = this.#since.get(instance) ?? Number.POSITIVE_INFINITY;
    return instance.isWorking && !instance.isClosing && Math.max(since, this.#upsetAt) <= fromMs;
  }

  /** Whether the cluster has lost its leader since `fromMs`, and needed one round or more. */
  electionSince(fromMs: number): "none" | "quick" | "slow" {
    if (this.#slowElectionAt > fromMs) return "slow";
    return this.#unled.some((at) => at > fromMs) ? "quick" : "none";
  }

  #tick(): void {
    const { all, committed, site } = this.#fleet;
    const { now } = site.scheduler;
    site.scheduler.after(TICK_MS, () => this.#tick());
    const { leader } = this.#fleet;
    for (const instance of all) {
      if (!instance.isWorking) this.#since.delete(instance);
      else if (!this.#since.has(instance) && follows(instance, leader)) {
        this.#since.set(instance, now);
      }
    }
    if (leader?.isWorking !== true) {
      this.#unled = [...this.#unled.filter((at) => at > now - TTL_MS), now];
      if (this.#unled.length * TICK_MS > ELECTION_MS) this.#slowElectionAt = now;
    }
    const isSteady = (id: NodeId): boolean =>
      all.some((one) => one.volume.id === id && this.#since.has(one));
    const hasMajority = [committed?.members, leader?.volume.members ?? committed?.members].every(
      (members) => members !== undefined && isMajority(members, isSteady),
    );
    if (!hasMajority || site.hardware.isDisturbing) this.#upsetAt = now;
  }
}

function follows(instance: Instance, leader: Instance | undefined): boolean {
  const led = leader?.pod.parts?.member.replica;
  if (led === undefined || leader?.isWorking !== true || !instance.isReady) return false;
  const own = instance.pod.parts?.member.replica.status();
  if (own === undefined || !receiversOf(led.members).includes(own.id)) return false;
  return own.term === led.term && own.applied >= led.status().commit;
}
