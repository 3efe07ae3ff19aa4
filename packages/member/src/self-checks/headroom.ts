/**
 * Measures the memory and the disk space that are really left for writes (space-10).
 *
 * The quota assumes that snapshots move values out of memory and shorten the log, and that no other
 * program fills the volume. Each of these can fail in many ways. So this looks only at the result:
 * the bytes that the store has in memory, and the free space beyond the reserve for a snapshot.
 * When either runs out, the member stops writes of data, tells the others, and frees what it can.
 *
 * A member whose disk takes no snapshot would stop those writes forever. If the others are a
 * majority without it, that member ignores the leader instead, as if it were switched off. It keeps
 * trying to save a snapshot, and catches up afterwards.
 */

import type { Store } from "@holdfast/kv";
import { pause } from "@holdfast/library";
import type { Clock, Replica, Signal, Timer } from "@holdfast/replica";
import { Backoff, numberOf } from "@holdfast/replica";
import { type Budget, historyBytesWithin } from "../basics/budget.ts";
import type { PreferredLeader } from "../leadership/preferred-leader.ts";
import type { Reports } from "../peers/reports.ts";
import { bytesByKind } from "../state/growth.ts";
import type { MemberMachine } from "../state/member-machine.ts";
import type { MemberStore } from "../store/member-store.ts";

interface HeadroomParts {
  readonly replica: Replica<unknown>;
  readonly machine: MemberMachine;
  readonly store: Pick<MemberStore, "execute" | "gate" | "local">;
  readonly reports: Reports;
  readonly preferred: Pick<PreferredLeader, "priorities"> | undefined;
  readonly clock: Clock;
  readonly stopped: Signal;
}

const POLL_MS = 1000;
const SHORTAGE_POLL_MS = 50;
/** A shorter shortage is only a snapshot that lags behind the writers. */
const WARNING_MS = 2000;
const RELIEF_MS = 250;
const RELIEF_MS_MAX = 1000;
/** An attempt to make space may save the whole state, so the pause is this many times as long. */
const PAUSE_PER_ATTEMPT = 4;
/** A snapshot that takes this long counts as stuck. */
const STUCK_MS = 8000;
/** The headroom is measured again after this share of a segment has been written. */
const STEP_SHARE = 1 / 8;
/** Below this quota, a single large value may be refused although the store is nearly empty. */
const SMALL_QUOTA_BYTES = 64e6;
const NO_MEMORY =
  "has no memory left for values that it can't move to its disk: see its status, or delete keys";
const NO_DISK = "has too little free disk space: delete keys, free some space, or enlarge the disk";

/** The free disk space that data and backups may take. It is negative if they have too much. */
export function usableDiskBytes(
  replica: Pick<Replica<unknown>, "space">,
  store: Pick<Store, "hasPacks" | "sizes">,
  budget: Pick<Budget, "leftFreeBytes"> | undefined,
): number {
  const { spareBytes, hasFallback } = replica.space.reserve;
  // After the next snapshot, the current one stays as the fallback, so that needs space even if
  // there is no fallback now. Checkpoints share their packs instead.
  const fallbackBytes = hasFallback || store.hasPacks ? 0 : store.sizes.snapshotBytes;
  // The cap of half the store keeps a small store writable when other files fill the volume.
  const leftFreeBytes = Math.min(budget?.leftFreeBytes ?? 0, store.sizes.snapshotBytes / 2);
  return spareBytes - fallbackBytes - leftFreeBytes;
}

export class Headroom {
  readonly reports: Reports;
  readonly #parts: HeadroomParts;
  readonly #budget: Budget;
  #timer: Timer | undefined;
  #writtenBytes = 0;
  #dataBytes = 0;
  #quotaDueAt = 0;
  #isRelieving = false;
  /** The snapshot that is being saved, and when it was first seen. */
  #saving: { readonly index: number; readonly since: number } | undefined;
  /** Unlike the report, it stays true while this member ignores the leader. */
  #lacksMemory = false;

  constructor(parts: HeadroomParts, budget: Budget) {
    const { reports, stopped } = parts;
    reports.begin({ quotaBytes: budget.quotaBytes, memoryQuotaBytes: budget.memoryQuotaBytes });
    reports.onReport = () => this.#update();
    this.reports = reports;
    this.#parts = parts;
    this.#budget = budget;
    stopped.addEventListener("abort", () => this.#update());
    this.#update();
  }

  /** Call this after each command of the store, with its size. */
  noteWritten(bytes: number): void {
    this.#writtenBytes += bytes;
    const isShort = this.#parts.store.gate.shortage !== undefined;
    if (isShort || this.#writtenBytes >= STEP_SHARE * this.#budget.segmentBytes) this.#update();
  }

  /**
   * The store may have its keys in memory, its cache, its history, and as much again for watches
   * that lag. Keys above the default quota are the user's choice, or from an older release.
   */
  get #memoryBytes(): number {
    const { hasPacks } = this.#parts.store.local;
    const { dataBytes, movableBytes, liveBytes, onDiskBytes } = this.#parts.store.local.sizes;
    const { fittingBytes, cacheBytes, memoryQuotaBytes } = this.#budget;
    // Until its first packs, all values count as keys. Members with packs go on admitting more.
    const keyBytesMax = !hasPacks && this.#isDiskStuck ? memoryQuotaBytes : dataBytes;
    const keyBytes = Math.max(fittingBytes, Math.min(dataBytes - movableBytes, keyBytesMax));
    const historyBytes = Math.min(historyBytesWithin(keyBytes), keyBytes);
    const limit = keyBytes + Math.min(cacheBytes, movableBytes) + 2 * historyBytes;
    return limit - (liveBytes - onDiskBytes);
  }

  /** A write takes space in the log and in a snapshot. One segment stays for deletes and locks. */
  get #diskBytes(): number {
    const { replica, store } = this.#parts;
    return (usableDiskBytes(replica, store.local, this.#budget) - this.#budget.segmentBytes) / 2;
  }

  /** Writes have stopped, and this member is a reason for that. */
  get #isShort(): boolean {
    const lacksSpace = this.#lacksMemory || this.reports.own.lacksDisk;
    return lacksSpace && this.#parts.store.gate.shortage !== undefined && !this.#hasEnded;
  }

  /** Only the disk is in the way. Any other obstacle may need entries of the log to be removed. */
  get #isDiskStuck(): boolean {
    const { replica, machine, clock } = this.#parts;
    const hangs = this.#saving !== undefined && clock.now() >= this.#saving.since + STUCK_MS;
    const isStuck = replica.space.reserve.local.lacksSpace || hangs;
    return isStuck && machine.ruleOnSnapshot("space").kind === "take";
  }

  /** Whether the other voters that have space are a majority. */
  get #isDispensable(): boolean {
    const { replica, reports } = this.#parts;
    const { voters } = replica.members;
    const others = voters.filter((id) => replica.releases.has(id) && reports.isPresent(id));
    // Under load, each member lacks memory at times. That is no reason for this one to come back.
    const { ignoresLeader } = replica.space.receiver;
    const able = others.filter(
      (id) => replica.isDurable(id) && (ignoresLeader || !reports.of(id)?.lacksMemory),
    );
    return able.length > voters.length / 2;
  }

  get #hasEnded(): boolean {
    return this.#parts.stopped.aborted || this.#parts.replica.coreStatus().state !== "running";
  }

  #update(): void {
    const { replica, machine, clock, store } = this.#parts;
    const { reports } = this;
    const { gate } = store;
    this.#timer?.cancel();
    if (this.#hasEnded) return void gate.end();
    this.#writtenBytes = 0;
    this.#noteSaving();
    if (reports.own.lacksDisk) replica.space.reserve.measure();
    const [memoryBytes, diskBytes] = [this.#memoryBytes, this.#diskBytes];
    this.#lacksMemory = memoryBytes < 0;
    const ignoresLeader = this.#lacksMemory && this.#isDiskStuck && this.#isDispensable;
    replica.space.receiver.ignoresLeader = ignoresLeader;
    // A leader applies all writes until it has handed over.
    const isAway = ignoresLeader && replica.coreStatus().role !== "leader";
    const lacksMemory = this.#lacksMemory && !isAway;
    const lacksDisk = isAway || diskBytes < gate.wantedBytes;
    if (lacksMemory !== reports.own.lacksMemory || lacksDisk !== reports.own.lacksDisk)
      reports.change({ lacksMemory, lacksDisk });
    this.#raiseQuota();
    reports.spread();
    // Writes in flight arrive even after a report, so they must fit the smallest member too.
    const bytesMax = Math.min(memoryBytes, diskBytes, machine.quota.memoryBytes / 2);
    gate.bytesMax = Math.max(bytesMax, STEP_SHARE * this.#budget.segmentBytes);
    this.#noteShortage(this.#shortage());
    this.#timer = clock.setTimer(gate.shortage ? SHORTAGE_POLL_MS : POLL_MS, () => this.#update());
    if (this.#isShort && !this.#isRelieving) void this.#relieve();
  }

  /**
   * A member that runs out of memory ends, so any one that reports this stops the writes. A member
   * with a full disk only falls behind, so writes go on while a majority has space.
   */
  #shortage(): string | undefined {
    const { replica, reports } = this.#parts;
    const others = [...replica.releases.keys()].filter((id) => replica.reaches(id));
    const { id: own } = replica.coreStatus();
    const stuck = this.#lacksMemory ? own : others.find((id) => reports.of(id)?.lacksMemory);
    if (stuck !== undefined) return `member ${numberOf(stuck)} ${NO_MEMORY}`;
    const { voters } = replica.members;
    const voting = [own, ...replica.releases.keys()].filter(
      (id) => voters.includes(id) && (id === own || reports.isPresent(id)),
    );
    const full = voting.filter((id) => reports.of(id)?.lacksDisk);
    const hasQuorum = voting.filter((id) => replica.isDurable(id)).length > voters.length / 2;
    if (hasQuorum || full[0] === undefined) return undefined;
    return `member ${numberOf(full[0])} ${NO_DISK}`;
  }

  #noteSaving(): void {
    const { taking: index } = this.#parts.replica.space.reserve.local;
    if (index === undefined) this.#saving = undefined;
    else if (index !== this.#saving?.index)
      this.#saving = { index, since: this.#parts.clock.now() };
  }

  #noteShortage(text: string | undefined): void {
    const { store, machine, clock } = this.#parts;
    const [now, dataBytes] = [clock.now(), bytesByKind(store.local).data];
    // After a delete, a write waits again, because the space is probably about to become free.
    const since = dataBytes < this.#dataBytes ? now : (store.gate.shortage?.since ?? now);
    this.#dataBytes = dataBytes;
    store.gate.shortage = text === undefined ? undefined : { text, since };
    if (text === undefined || now >= since + WARNING_MS) machine.quota.noteShortage(text);
  }

  /** The default quota follows a volume that is enlarged. Only a start lowers it. */
  #raiseQuota(): void {
    const { replica, machine, preferred, clock } = this.#parts;
    const { quotaBytes: before = 0 } = this.reports.own;
    const matters = before < SMALL_QUOTA_BYTES || machine.quota.usedBytes > before / 2;
    if (!matters || clock.now() < this.#quotaDueAt) return;
    this.#quotaDueAt = clock.now() + POLL_MS;
    const quotaBytes = this.#budget.measureQuota();
    if (quotaBytes <= before) return;
    this.reports.change({ quotaBytes });
    // A peer that restarts goes by this member's hello until the report reaches it.
    const claim = preferred?.priorities.own;
    if (claim) replica.announce(machine.releaseWith(claim.priority, claim.changes));
  }

  /** A snapshot is usually enough. The history goes only if writes remain stopped after two. */
  async #relieve(): Promise<void> {
    const { replica, clock, stopped } = this.#parts;
    const backoff = new Backoff(clock, RELIEF_MS, RELIEF_MS_MAX);
    this.#isRelieving = true;
    for (let attempts = 1; this.#isShort; attempts++) {
      const [began, before] = [clock.now(), this.reports.own];
      await replica.space.reserve.takeEarly();
      this.#update();
      if (this.reports.own !== before) attempts = 0;
      if (attempts < 2) continue;
      if (this.#isShort) await this.#giveUpHistory();
      if (this.#isShort && this.reports.own.lacksDisk) replica.space.housekeeper.economize();
      const tookMs = clock.now() - began;
      await pause(clock, Math.max(backoff.next(), PAUSE_PER_ATTEMPT * tookMs), stopped);
    }
    this.#isRelieving = false;
  }

  /** Deleted values take their space until they are compacted. */
  async #giveUpHistory(): Promise<void> {
    const { replica, store, machine } = this.#parts;
    const { revision, compactedRevision } = store.local;
    const keepsHistory = machine.settings.historyBytesMax === Number.POSITIVE_INFINITY;
    // A member that has left the writes to the others must not take their history.
    if (replica.space.receiver.ignoresLeader) return;
    if (keepsHistory || revision <= compactedRevision) return;
    // If this fails, the next attempt compacts.
    await store.execute({ kind: "compact", revision }).catch(() => {});
    await replica.space.reserve.takeEarly();
  }
}
