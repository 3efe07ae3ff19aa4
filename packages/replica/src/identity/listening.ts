/**
 * An empty directory may be that of a member that has lost its disk. Before it acts as a new
 * cluster, it listens until the other members have had time to call it (identity-13).
 */

import type { NodeId, Restored } from "@holdfast/raft";
import type { Clock, Network, Timer } from "../ports.ts";
import type { Identity } from "../store/identity.ts";

/**
 * Larger lists don't wait: they found a cluster only if all their disks are lost, which is a
 * majority in clusters of up to six.
 */
export const FOUNDERS_MAX = 2;
/** Time is counted in steps, so that a process that doesn't run gets no credit for it. */
const STEP_MS = 100;
/** After a pause of this length a caller may have given up, and wait for its next attempt. */
const DEAF_MS = 1000;

export interface ListeningStart {
  readonly identity: Pick<Identity, "clusterId" | "founding" | "nodeId">;
  /** The members in the options. */
  readonly listed: readonly NodeId[];
  readonly restored: Restored;
  readonly network: Pick<Network, "calledWithinMs">;
}

/**
 * How long this start must listen, in ms. A lone founder elects itself only afterwards, so its term
 * shows whether an earlier start has listened to the end.
 */
export function listeningMs({ identity, listed, restored, network }: ListeningStart): number {
  const { clusterId, founding, nodeId } = identity;
  const isAlone = founding?.founders.every(({ id }) => id === nodeId) === true;
  const isNew =
    clusterId === 0 ? listed.length <= FOUNDERS_MAX : isAlone && restored.hardState.term === 0;
  return isNew ? (network.calledWithinMs ?? 0) : 0;
}

export class Listening {
  readonly #clock: Clock;
  readonly #forMs: number;
  readonly #onOver: () => void;
  #heardMs = 0;
  #timer: Timer | undefined;

  /** Create it when the network starts. With 0 ms it is over at once, and `onOver` isn't called. */
  constructor(clock: Clock, forMs: number, onOver: () => void) {
    this.#clock = clock;
    this.#forMs = forMs;
    this.#onOver = onOver;
    if (!this.isOver) this.#wait();
  }

  get isOver(): boolean {
    return this.#heardMs >= this.#forMs;
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #wait(): void {
    const since = this.#clock.now();
    this.#timer = this.#clock.setTimer(STEP_MS, () => {
      const wasDeaf = this.#clock.now() - since > DEAF_MS;
      this.#heardMs = wasDeaf ? 0 : this.#heardMs + STEP_MS;
      if (this.isOver) this.#onOver();
      else this.#wait();
    });
  }
}
