/**
 * Prepares the copy on which `upgrade` runs (application-9). Every member makes that copy at the
 * entry of the switch, and a member whose heap is full then ends, again at each replay. So before a
 * large state is switched, each member measures its memory, and reports whether that is enough.
 */

import { heapBytesOf, type Proposal } from "@holdfast/library";
import { type Clock, listed } from "@holdfast/replica";
import type { MemberReplica } from "../basics/member-replica.ts";
import type { Reports } from "../peers/reports.ts";
import { LARGE_HEAP_BYTES } from "../state/application-part.ts";
import type { MemberMachineOptions } from "../state/machine-options.ts";
import type { MemberMachine } from "../state/member-machine.ts";

export interface UpgradeCopiesParts {
  readonly replica: MemberReplica;
  readonly machine: MemberMachine;
  readonly reports: Reports;
  readonly clock: Clock;
  readonly heap: MemberMachineOptions["heap"];
}

/** Beside the state, there is its copy, and a new state that `upgrade` may build from that copy. */
const COPIES = 2;
/** An estimate of the state's size is kept at least this long, and this many times as it took. */
const ESTIMATE_MS = 2000;
const REST_PER_WORK = 100;

export class UpgradeCopies {
  readonly #parts: UpgradeCopiesParts;
  #estimate = { bytes: 0, until: Number.NEGATIVE_INFINITY };

  constructor(parts: UpgradeCopiesParts) {
    this.#parts = parts;
  }

  /** Measures the memory if this member has a version that doesn't run yet, and reports changes. */
  look(): void {
    const { machine, reports, heap } = this.#parts;
    const { version } = machine.application;
    if (heap === undefined || !this.#needsCopy(version)) return;
    const canCopyState = this.#missingBytes === 0;
    if (canCopyState !== reports.own.canCopyState) {
      reports.change({ canCopyState });
      const text = canCopyState ? undefined : this.obstacleTo(version);
      if (text !== undefined) machine.observe({ kind: "heap", subject: "upgrade", text });
    }
    reports.spread();
  }

  /** Why the switch has to wait, as the predicate of a sentence; undefined if it needn't. */
  obstacleTo(version: number): string | undefined {
    const { replica, reports, heap } = this.#parts;
    if (heap === undefined || !this.#needsCopy(version)) return undefined;
    const waits = `can't switch to version ${version} yet, as upgrade needs a copy of the state`;
    const remedy = "raise --max-old-space-size, add memory, or shrink the state";
    const missingMb = Math.ceil(this.#missingBytes / 1e6);
    if (missingMb > 0) return `${waits}, for which its heap lacks ${missingMb} MB: ${remedy}`;
    const unready = [...replica.releases.keys()].filter((id) => !reports.of(id)?.canCopyState);
    if (unready.length === 0 || !this.#isLarge) return undefined;
    const short = unready.filter((id) => reports.of(id)?.canCopyState === false);
    return short.length > 0
      ? `${waits}, for which the heap of ${listed(short)} is too small: ${remedy}`
      : `${waits}, and it hasn't heard whether ${listed(unready)} can make one: wait, or start it`;
  }

  /** Whether the trial of this entry needs a copy that takes too long to make at once. */
  isSlow(entry: Proposal): boolean {
    return this.#parts.machine.application.needsCopy(entry) && this.#isLarge;
  }

  #needsCopy(version: number): boolean {
    const { replica, machine } = this.#parts;
    const { application } = machine;
    const format = Math.max(replica.format, application.agreed?.format ?? 0);
    // Only a member that is alone tries a failed version again.
    return application.needsCopy({ version, format, isRetry: replica.releases.size === 0 });
  }

  get #missingBytes(): number {
    const { usedBytes = 0, freeBytes = 0 } = this.#parts.heap?.() ?? {};
    if (freeBytes >= COPIES * usedBytes || !this.#isLarge) return 0;
    return Math.max(0, COPIES * Math.min(this.#stateBytes, usedBytes) - freeBytes);
  }

  get #isLarge(): boolean {
    return this.#stateBytes > LARGE_HEAP_BYTES;
  }

  get #stateBytes(): number {
    const { clock, machine } = this.#parts;
    const began = clock.now();
    if (began < this.#estimate.until) return this.#estimate.bytes;
    const bytes = heapBytesOf(machine.application.state);
    const restMs = Math.max(ESTIMATE_MS, REST_PER_WORK * (clock.now() - began));
    this.#estimate = { bytes, until: began + restMs };
    return bytes;
  }
}
