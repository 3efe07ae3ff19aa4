/**
 * Stores the phase of a running node, asserts each transition, and alone writes its founding
 * record. The rules are in `store/phase.ts`. The code that talks to other nodes reports here what
 * it has found, and is never called back.
 */

import { assert, holdElectionUntil, receiversOf } from "@holdfast/raft";
import { FORMATS } from "../basics/formats.ts";
import { type Founding, foundingMembers, isFounder } from "../store/founding.ts";
import { markedId } from "../store/founding-mark.ts";
import {
  type Directory,
  firstPhase,
  type Move,
  mayFound,
  nextMove,
  type Phase,
  TRANSITIONS,
} from "../store/phase.ts";
import type { Core } from "../turn/core.ts";
import { type Finding, type MeetingOptions, PRESENT_MS } from "./founding-meeting.ts";

type EntranceCore = Pick<Core, "raft" | "now" | "step" | "diskFailed" | "broken">;
type Start = Pick<Directory, "hasDiscovery" | "mustListen">;

/** By then no founder relies on what this node has said before its veto. Clocks may drift. */
const VETO_MS = 1.1 * PRESENT_MS;

export class Entrance {
  /** Another founder has found backups, so the cluster will probably not begin empty. */
  isRestoreExpected = false;
  readonly #options: MeetingOptions;
  readonly #core: EntranceCore;
  #phase: Phase;
  #veto: { readonly why: string; readonly since: number } | undefined;

  constructor(options: MeetingOptions, core: EntranceCore, start: Start) {
    const { clusterId, founding } = options.identity;
    this.#options = options;
    this.#core = core;
    this.veto = options.restoring?.firstVeto;
    this.#phase = firstPhase({
      clusterId,
      hasRecord: founding !== undefined,
      origin: this.isLoneFounder ? founding?.origin : undefined,
      isUnused: this.isUnused,
      ...start,
    });
    if (this.is("held")) holdElectionUntil(core.raft, Number.POSITIVE_INFINITY);
  }

  get phase(): Phase {
    return this.#phase;
  }

  is(kind: Phase["kind"]): boolean {
    return this.#phase.kind === kind;
  }

  /** Whether the directory has no cluster, and isn't about to get one. */
  get isEmpty(): boolean {
    return mayFound(this.#phase) || this.is("called");
  }

  /** Whether this node is the first founder of its cluster, and no other node is a member. */
  get isLoneFounder(): boolean {
    const { founding, nodeId } = this.#options.identity;
    if (founding?.founders[0]?.id !== nodeId) return false;
    return receiversOf(this.#core.raft.log.members).every((id) => id === nodeId);
  }

  /** Whether this node was restored and has never led, so that it has acknowledged nothing. */
  get isUnused(): boolean {
    const origin = this.#options.identity.founding?.origin;
    if (origin === undefined || !this.isLoneFounder) return false;
    // A restore appends one entry to the earlier state, and each leader appends another.
    return this.#core.raft.log.lastIndex <= origin.index + 1;
  }

  /** Why no empty cluster may be founded with this node, as the predicate of a sentence. */
  get veto(): string | undefined {
    return this.#options.identity.clusterId === 0 ? this.#veto?.why : undefined;
  }

  set veto(why: string | undefined) {
    const since = this.#veto?.since ?? this.#options.clock.now();
    this.#veto = why === undefined ? undefined : { why, since };
  }

  /** Handshakes run outside the driver, so a failed assertion must stop the replica from here. */
  moveTo(next: Phase): void {
    try {
      assert(TRANSITIONS[this.#phase.kind].includes(next.kind), "phase: no such transition");
    } catch (error) {
      this.#core.broken(error);
      throw error;
    }
    this.#phase = next;
  }

  /** Founds a cluster or begins to serve, if that is the next move. */
  advance(finding: Finding): Move {
    const { identity, foundingMark } = this.#options;
    const move = nextMove(this.#phase, finding, this.#veto ? this.#vetoAge : "none");
    if (move === "found") {
      const clusterId = markedId(
        identity.newId(),
        finding.by === "list" ? foundingMark : undefined,
      );
      const founding = { clusterId, founders: finding.founders.toSorted((a, b) => a.id - b.id) };
      const own = { id: identity.number, storeId: identity.storeId };
      assert(isFounder(founding, own), "phase: founds a cluster without itself");
      this.join(founding);
    } else if (move === "serve") {
      this.moveTo({ kind: "restored" });
      holdElectionUntil(this.#core.raft, this.#core.now());
      this.#core.step({ kind: "tick" });
    }
    return move;
  }

  /** For a node that has found backups, even if it has yet to set its veto. */
  mayRestore(finding: Finding): boolean {
    return nextMove(this.#phase, finding, this.#vetoAge) === "restore";
  }

  /** Several members may offer the record while it is being written. The first one counts. */
  join(founding: Founding): void {
    if (this.is("entering")) return;
    this.#write(founding)
      .then(() => this.becomeMember())
      .catch((error: unknown) => this.#core.diskFailed("writing the founding record", error));
  }

  /** Commits a restore, whose copy of the backup must be durable (restore-8). */
  async commitRestore(founding: Founding): Promise<void> {
    assert(mayFound(this.#phase), "phase: restores although it may found no cluster");
    // The backup may be of any format that this release reads (formats-2).
    await this.#write(founding, { format: FORMATS.newest });
    this.moveTo({ kind: "restored" });
  }

  /** Gives the core its first members, once the record is on disk and the node has listened. */
  becomeMember(): void {
    const { founding, clusterId, nodeId: id } = this.#options.identity;
    assert(clusterId !== 0, "phase: a member without a cluster on disk");
    this.moveTo({ kind: "member" });
    this.#core.step({ kind: "founded", id, members: foundingMembers(founding) });
  }

  get #vetoAge(): "recent" | "known" {
    const now = this.#options.clock.now();
    return now - (this.#veto?.since ?? now) > VETO_MS ? "known" : "recent";
  }

  async #write(founding: Founding, more?: { readonly format: number }): Promise<void> {
    this.moveTo({ kind: "entering", founding });
    await this.#options.identity.saveFounding(founding, more);
  }
}
