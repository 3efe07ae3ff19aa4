/**
 * Moves the cluster to a newer format (formats-1 to formats-5).
 *
 * The leader appends one entry once every member has announced the format in its hello. The format
 * begins there and never ends. An earlier release would misread what follows, so each member raises
 * the version of its identity file before it stores the entry, and from then on refuses peers that
 * lack the format. A member that goes back to an earlier release too late is thus kept out.
 *
 * A member that hasn't been heard counts as having the oldest format of this release, since it is
 * refused otherwise. So data of an even older format reaches that one while members are absent.
 */

import { type Index, type NodeId, receiversOf, type Term, type Write } from "@holdfast/raft";
import { Backoff } from "../backoff.ts";
import { type Clock, DiskError, isFull } from "../ports.ts";
import type { WriteGate } from "../store/disk-queue.ts";
import type { Identity } from "../store/identity.ts";
import type { Core } from "../turn/core.ts";
import { Pauses } from "../turn/pauses.ts";
import { encodeServiceCommand, formatBegunBy } from "../wire/service-command.ts";
import type { Handshakes } from "./handshakes.ts";

export interface FormatSwitchParts {
  readonly core: Pick<Core, "raft" | "step">;
  readonly clock: Pick<Clock, "now" | "setTimer">;
  readonly identity: Pick<Identity, "format" | "allows" | "allowFormat">;
  readonly handshakes: Pick<Handshakes, "peers" | "followFormats">;
  /** The format at the last applied entry. */
  readonly applied: { readonly format: number };
  /** The newest format that this member begins when it leads. */
  readonly target: number;
}

/** The longest pause while the disk is full, in election timeouts. */
const BACKOFF_MAX = 8;

export class FormatSwitch implements WriteGate {
  /** A write waits, because the disk has no space for the identity file. */
  isWaitingForSpace = false;
  readonly #parts: FormatSwitchParts;
  readonly #pauses: Pauses;
  /** The commit index at the start of a term of this leader, and what it has appended since. */
  #lead: { readonly term: Term; readonly inherited: Index; appended: number } | undefined;
  #isStopped = false;

  constructor(parts: FormatSwitchParts) {
    this.#parts = parts;
    this.#pauses = new Pauses(parts.clock);
  }

  /** Whether the cluster has yet to reach the format that this member would begin. */
  get isPending(): boolean {
    return this.#parts.applied.format < this.#parts.target;
  }

  /** The members that aren't known to be ready for that format, perhaps including this one. */
  get awaited(): readonly NodeId[] {
    if (!this.isPending) return [];
    const { core, handshakes, target } = this.#parts;
    // A hold may have ended since the last upkeep.
    handshakes.followFormats();
    return receiversOf(core.raft.log.members).filter(
      (id) => handshakes.peers.formatOf(id) < target,
    );
  }

  /**
   * Appends the entry if this member leads, and all members are ready. Call it before each
   * proposal while `isPending`, so that a new cluster has the format before its first command.
   */
  beginIfDue(): void {
    const { core, identity, handshakes, applied, target } = this.#parts;
    const { role, term, commit } = core.raft;
    if (role.kind !== "leader") return;
    const lead = this.#lead?.term === term ? this.#lead : { term, inherited: commit, appended: 0 };
    this.#lead = lead;
    // A hold may have ended since the last upkeep.
    handshakes.followFormats();
    const format = Math.min(target, handshakes.peers.format);
    if (format <= Math.max(applied.format, lead.appended)) return;
    // After a start, the replay may still bring the entry. Each start would otherwise add another.
    if (format <= (identity.format ?? 0) && core.raft.applied < lead.inherited) return;
    // The step calls this method again, so the entry must count as appended before it.
    const before = lead.appended;
    lead.appended = format;
    const commands = [encodeServiceCommand({ kind: "format", format })];
    const result = core.step({ kind: "propose", commands, entryKind: "service", isUrgent: true });
    if (!result.ok) lead.appended = before;
  }

  holds(write: Write): boolean {
    return !this.#parts.identity.allows(newestFormatIn(write));
  }

  /** Waits for space like the log does. Rejects with a `DiskError` if the disk fails. */
  async open(write: Write): Promise<void> {
    const { core, clock, identity, handshakes } = this.#parts;
    const { electionTimeoutMs } = core.raft.config;
    const backoff = new Backoff(clock, electionTimeoutMs, BACKOFF_MAX * electionTimeoutMs);
    for (;;) {
      const raised = identity.allowFormat(newestFormatIn(write));
      handshakes.followFormats();
      try {
        await raised;
        this.isWaitingForSpace = false;
        return;
      } catch (error) {
        if (!mayPass(error) || this.#isStopped) throw error;
        this.isWaitingForSpace = isFull(error);
      }
      await this.#pauses.wait(backoff.next(), undefined);
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#pauses.end();
  }
}

/** 0 if no entry of this write begins a format. */
function newestFormatIn({ entries }: Write): number {
  let newest = 0;
  for (const entry of entries) newest = Math.max(newest, formatBegunBy(entry));
  return newest;
}

function mayPass(error: unknown): boolean {
  return error instanceof DiskError && ["no-space", "no-descriptors"].includes(error.code);
}
