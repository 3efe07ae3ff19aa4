/**
 * The call `space` on the port for peers. Every member stores every write, so the member that takes
 * a write must know what the others lack. A member calls the others when that changes, and a
 * healthy cluster makes no such calls. Earlier releases refuse the call, and go on.
 *
 * The reports don't travel in the log, because a replay would bring old ones back.
 */

import { CallError, type OperatorRequest } from "@holdfast/cluster/internal";
import type { NodeId } from "@holdfast/raft";
import type { Clock, Replica } from "@holdfast/replica";
import { backoffMs } from "@holdfast/replica/internal";
import type { Peers } from "../peers.ts";

export interface SpaceReport {
  readonly lacksMemory: boolean;
  readonly lacksDisk: boolean;
  /** They replace the quotas in the member's hello. */
  readonly quotaBytes: number;
  readonly memoryQuotaBytes: number;
}

/** A report is valid for one start of a member, and `serial` counts its changes since then. */
interface Stamp {
  readonly start: number | undefined;
  readonly serial: number;
}

const CALL_MS = 2000;
const RETRY_MS = 100;
const RETRY_MS_MAX = 2000;

/** What the store and its machine need of `Headroom`, which in turn watches them. */
export interface SpaceWatch {
  readonly reports: SpaceReports;
  noteWritten(bytes: number): void;
  answer(request: OperatorRequest): boolean;
}

export class SpaceReports {
  readonly #replica: Replica<unknown>;
  readonly #peers: Peers;
  readonly #clock: Clock;
  readonly #heard = new Map<NodeId, SpaceReport & Stamp>();
  /** The last report that each other member has confirmed, and the start of that member. */
  readonly #confirmed = new Map<NodeId, Stamp>();
  readonly #retries = new Map<NodeId, { readonly at: number; readonly failures: number }>();
  #own: SpaceReport;
  #serial = 0;

  constructor(replica: Replica<unknown>, peers: Peers, clock: Clock, first: SpaceReport) {
    this.#replica = replica;
    this.#peers = peers;
    this.#clock = clock;
    this.#own = first;
  }

  get own(): SpaceReport {
    return this.#own;
  }

  change(changes: Partial<SpaceReport>): void {
    this.#own = { ...this.#own, ...changes };
    this.#serial++;
  }

  /** Undefined if that member has reported nothing since its start. */
  of(id: NodeId): SpaceReport | undefined {
    const report = this.#heard.get(id);
    return report?.start === this.#replica.startOf(id) ? report : undefined;
  }

  /** The request comes from the network. False if it is malformed, or its sender isn't known. */
  note({ from, report }: OperatorRequest): boolean {
    const heard: SpaceReport & Stamp = Object(report);
    const { start, serial, quotaBytes, memoryQuotaBytes } = heard;
    const isValid = [serial, quotaBytes, memoryQuotaBytes].every(
      (value) => typeof value === "number" && value > 0,
    );
    if (!isValid || typeof from !== "number" || start === undefined) return false;
    if (start !== this.#replica.startOf(from)) return false;
    const last = this.#heard.get(from);
    if (last?.start !== start || last.serial < serial) this.#heard.set(from, heard);
    return true;
  }

  /** Calls the members that haven't confirmed the current report. Call this often. */
  spread(): void {
    if (this.#serial === 0) return;
    for (const id of this.#peers.others()) {
      const known = this.#confirmed.get(id);
      const isKnown = known?.serial === this.#serial && known.start === this.#replica.startOf(id);
      const isDue = this.#clock.now() >= (this.#retries.get(id)?.at ?? Number.NEGATIVE_INFINITY);
      if (!isKnown && isDue && this.#replica.reaches(id)) void this.#send(id);
    }
  }

  async #send(id: NodeId): Promise<void> {
    const [replica, clock, serial] = [this.#replica, this.#clock, this.#serial];
    const [from, start] = [replica.status().id, replica.startOf(id)];
    const report = { ...this.#own, serial, start: replica.startOf(from) };
    const failures = (this.#retries.get(id)?.failures ?? 0) + 1;
    this.#retries.set(id, { at: Number.POSITIVE_INFINITY, failures });
    const isDone = await this.#peers
      .ask(id, { call: "space", from, report }, CALL_MS)
      .catch((error: unknown) => error instanceof CallError && error.reason === "unknown-call");
    if (isDone === true) {
      this.#retries.delete(id);
      this.#confirmed.set(id, { start, serial });
      this.spread();
    } else {
      const at = clock.now() + backoffMs(clock, RETRY_MS, RETRY_MS_MAX, failures);
      this.#retries.set(id, { at, failures });
    }
  }
}
