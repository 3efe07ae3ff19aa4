/**
 * Decides whether a directory may get a place in the cluster without an operator (identity-18).
 * While the state has auth enabled, it may only if the network has made it prove who it is.
 *
 * A leader sends entries only over connections that it has dialed itself. So the proof that counts
 * is that of the node which answers, and it depends only on how this node dials.
 */

import type { Index, Term } from "@holdfast/raft";
import type { Network } from "../ports.ts";
import type { Core } from "../turn/core.ts";

export interface ProofOptions {
  readonly network: Pick<Network, "provesPeers">;
  /** See `ReplicaHooks`. */
  readonly hasAuth?: (() => boolean) | undefined;
}

/** A directory that has asked a leader, and the entry up to which that leader must apply first. */
interface Applicant {
  readonly id: number;
  readonly term: Term;
  readonly index: Index;
}

export class ProofRule {
  readonly #core: Pick<Core, "raft">;
  /** Undefined if no directory needs to be refused, whatever the state says. */
  readonly #hasAuth: (() => boolean) | undefined;
  /** By the name of the member. */
  readonly #applicants = new Map<string, Applicant>();

  constructor({ network, hasAuth }: ProofOptions, core: Pick<Core, "raft">) {
    this.#core = core;
    this.#hasAuth = network.provesPeers === true ? undefined : hasAuth;
  }

  /** Whether new directories are refused, as far as this node has applied the log. */
  get isClosed(): boolean {
    return this.#hasAuth?.() === true;
  }

  /**
   * Whether this node may give a place to a directory now. `id` is any number that only this
   * directory has. A caller that is refused asks again later.
   *
   * An entry that enables auth may be committed, but not applied yet. So the leader first applies
   * what was committed when the directory first asked. It doesn't wait for later entries, because
   * under load it may never have applied all of them.
   */
  admits(name: string, id: number): boolean {
    if (this.#hasAuth === undefined) return true;
    const { role, term, log, commit, applied } = this.#core.raft;
    if (role.kind !== "leader" || this.isClosed) {
      this.#applicants.clear();
      return false;
    }
    const known = this.#applicants.get(name);
    // A new leader doesn't know which entries of earlier terms are committed (§5.4.2).
    const index = log.termAt(commit) === term ? commit : log.lastIndex;
    const applicant = known?.id === id && known.term === term ? known : { id, term, index };
    const hasApplied = applied >= applicant.index;
    if (hasApplied) this.#applicants.delete(name);
    else this.#applicants.set(name, applicant);
    return hasApplied;
  }
}
