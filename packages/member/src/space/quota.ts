/**
 * Refuses commands that would grow the store beyond the quota. The member that takes a call decides
 * that before the log, so entries end alike everywhere, and data above the quota still opens.
 * etcd's alarm NOSPACE can't do this: it also refuses leases, and so locks.
 *
 * There are two limits: one for all data, and one for the part that never leaves memory.
 * `self-checks/headroom.ts` steps in if memory or disk space runs out before these limits.
 */

import type { Command, Store } from "@holdfast/kv";
import { encodeSpaceReport, keyText, versionBytes } from "@holdfast/kv";
import type { Observe } from "@holdfast/library";
import { markKeys, NotDone, OWNER } from "@holdfast/library";
import type { NodeId } from "@holdfast/raft";
import { assert, isCount } from "@holdfast/raft";
import type { Clock } from "@holdfast/replica";
import { listed } from "@holdfast/replica";
import { type Capabilities, decodeCapabilities } from "../basics/capabilities.ts";
import type { MemberReplica } from "../basics/member-replica.ts";
import type { OwnReport } from "../peers/report.ts";
import { bytesByKind, type Growth, growthBy, type Kind } from "../state/growth.ts";

/**
 * This much of each kind other than data doesn't count, and these kinds together may exceed the
 * quota by as much again. So no kind can take all space from another one.
 */
export const RESERVE_BYTES = 4e6;
/** Values that the puts in flight may copy. They reach the history before it can be compacted. */
const COPIED_BYTES_MAX = 32e6;
/** A member warns from this share of a quota on. */
export const WARNING_SHARE = 0.8;
/** Writes are refused before the data is exactly at the quota. */
const FULL_SHARE = 0.999;
/** Between two reads of the quotas of the other members, and between two reports to them. */
const REFRESH_MS = 1000;

export interface QuotaOptions {
  readonly ownBytes: number;
  /** Default: the same. */
  readonly ownMemoryBytes?: number | undefined;
  readonly clock: Clock;
  readonly observe: Observe;
  /** The quota may have changed. */
  readonly onRefresh?: () => void;
}

/** What the members have reported since their start: see `peers/reports.ts`. */
export interface QuotaReports {
  readonly own: OwnReport;
  of(id: NodeId): OwnReport | undefined;
}

/** Space for the writes in flight that grow one key, or for any other single command. */
export interface Reservation {
  readonly key: string | undefined;
  readonly kind: Kind;
  readonly copiedBytes: number;
  bytes: number;
  writes: number;
  /** The space for the transaction that grants this lease. */
  ofTxn?: Reservation | undefined;
}

export class Quota {
  readonly #store: Store;
  readonly #options: QuotaOptions;
  /** Undefined while the log is replayed. */
  #replica: MemberReplica | undefined;
  #propose: ((command: Command) => Promise<unknown>) | undefined;
  #reports: QuotaReports | undefined;
  /** See `noteShortage`. */
  #shortage: string | undefined;
  /** The quota for all data is a share of the volume, so more memory wouldn't raise it. */
  #isOfVolume = false;
  /** The two quotas of each member, as of the last refresh. Infinity if they are unknown. */
  #quotas: readonly { readonly id: NodeId; readonly all: number; readonly memory: number }[] = [];
  #bytes: number;
  #memoryBytes: number;
  #refreshAt = 0;
  #reportAt = 0;
  #reportedRevision = 0;
  /** What the commands that were admitted and haven't ended may add. */
  readonly #pending: Record<Kind, number> = { data: 0, locks: 0, leases: 0, access: 0 };
  /** The most data that one of them may add, or more. */
  #largestBytes = 0;
  #copiedBytes = 0;
  readonly #byKey = new Map<string, Reservation>();
  #hasWarned = false;

  constructor(store: Store, options: QuotaOptions) {
    this.#store = store;
    this.#options = options;
    this.#bytes = options.ownBytes;
    this.#memoryBytes = Math.min(options.ownBytes, options.ownMemoryBytes ?? options.ownBytes);
  }

  /** The lowest quota of all members, because each of them has all data. */
  get bytes(): number {
    this.#refresh();
    return this.#bytes;
  }

  /** The part of `bytes` that may be keys, and values that stay in memory. */
  get memoryBytes(): number {
    this.#refresh();
    return this.#memoryBytes;
  }

  /** The quota of this member alone. It rises if the volume is enlarged. */
  get ownBytes(): number {
    return this.#reports?.own.quotaBytes ?? this.#options.ownBytes;
  }

  /** What counts against the quota. */
  get usedBytes(): number {
    return this.#counted(NOTHING);
  }

  /** The predicate of a sentence about this member; undefined while the quota is far away. */
  get warning(): string | undefined {
    if (this.#shortage !== undefined) return `refuses writes, because ${this.#shortage}`;
    if (!this.#isNear) return undefined;
    return `holds ${this.#usage}, and refuses writes beyond it: ${this.#remedy}`;
  }

  /** Whether the data is at the quota, or so near that a member has had to refuse a write. */
  get isFull(): boolean {
    if (this.#shortage !== undefined) return true;
    return this.#isAtQuota || this.usedBytes + this.#store.lackedBytes > this.#bytesNow;
  }

  /** `propose` writes a command of the member itself into the log. */
  start(
    replica: MemberReplica,
    propose: (command: Command) => Promise<unknown>,
    reports?: QuotaReports,
  ): void {
    this.#reports = reports;
    this.#replica = replica;
    this.#propose = propose;
    this.check();
  }

  /** Warns when the data comes near the quota. Call this for each command. */
  check(): void {
    if (this.#replica === undefined) return;
    const isNear = this.#isNear;
    if (this.#store.lackedBytes > 0 && !(isNear && this.isFull)) this.#store.lackedBytes = 0;
    if (isNear === this.#hasWarned) return;
    const text = this.warning;
    this.#hasWarned = isNear;
    if (text !== undefined) this.#options.observe({ kind: "quota", subject: "near", text });
  }

  /** Says why writes are refused below the quota, or with undefined that they no longer are. */
  noteShortage(reason: string | undefined): void {
    if (reason === this.#shortage) return;
    this.#shortage = reason;
    const text = reason && this.warning;
    if (text) this.#options.observe({ kind: "quota", subject: "shortage", text });
  }

  /** A member that starts from this snapshot lacks the reports before it, so one must follow. */
  noteSnapshot(): void {
    const { lackedBytes, revision } = this.#store;
    // Without a write in between, reports and snapshots could cause each other forever.
    if (lackedBytes === 0 || this.#isAtQuota || revision === this.#reportedRevision) return;
    this.#options.clock.soon(() => this.#write(lackedBytes));
  }

  /** Reserves space for a command: pass the result to `release` at its end. Throws `NotDone`. */
  reserve(command: Command): Reservation | undefined {
    const grant = command.kind === "txn" ? command.grant : undefined;
    const lease = grant && this.#reserve({ kind: "lease-grant", ...grant });
    if (lease === undefined) return this.#reserve(command);
    try {
      lease.ofTxn = this.#reserve(command);
      return lease;
    } catch (error) {
      this.release(lease);
      throw error;
    }
  }

  #reserve(command: Command): Reservation | undefined {
    this.#refresh();
    if (this.#memoryBytes === Number.POSITIVE_INFINITY) return undefined;
    const rough = this.#roughGrowthBy(command);
    const growth = rough ?? growthBy(command, this.#store);
    const copiedBytes = this.#copiedBy(growth);
    if (growth.bytes === 0 && copiedBytes === 0) return undefined;
    const { kind, grown } = growth;
    // Puts to one key replace each other, so only the largest counts.
    const only = kind === "data" && copiedBytes === 0 && grown.length === 1 ? grown[0] : undefined;
    const key = only && keyText(only);
    const shared = key === undefined ? undefined : this.#byKey.get(key);
    const reservation = shared ?? { key, kind, copiedBytes, bytes: 0, writes: 0 };
    const bytes = Math.max(0, growth.bytes - reservation.bytes);
    const fits = rough !== undefined || growth.bytes <= 0 || this.#hasSpace(kind, bytes);
    if (!fits) throw this.#refuse(growth, bytes);
    this.#pending[kind] += bytes;
    this.#copiedBytes += copiedBytes;
    if (kind === "data") this.#largestBytes = Math.max(this.#largestBytes, growth.bytes);
    reservation.bytes += bytes;
    reservation.writes++;
    if (key !== undefined) this.#byKey.set(key, reservation);
    return reservation;
  }

  release(reservation: Reservation | undefined): void {
    if (reservation === undefined) return;
    assert(reservation.writes > 0, "quota: a reservation is released twice");
    if (--reservation.writes > 0) return;
    if (reservation.ofTxn !== undefined) this.release(reservation.ofTxn);
    this.#pending[reservation.kind] -= reservation.bytes;
    assert(this.#pending[reservation.kind] >= 0, "quota: more is released than was reserved");
    this.#copiedBytes -= reservation.copiedBytes;
    if (this.#pending.data === 0) this.#largestBytes = 0;
    if (reservation.key !== undefined) this.#byKey.delete(reservation.key);
  }

  #refresh(): void {
    const { clock } = this.#options;
    if (this.#replica === undefined || clock.now() < this.#refreshAt) return;
    const { ownBytes } = this;
    const { ownMemoryBytes = ownBytes } = this.#options;
    const replica = this.#replica;
    const others = Array.from(replica.releases.keys(), (id) => {
      const its = this.#announcedBy(id, replica);
      return {
        id,
        all: its.quotaBytes || Number.POSITIVE_INFINITY,
        memory: its.memoryQuotaBytes || Number.POSITIVE_INFINITY,
      };
    });
    const own = { id: replica.coreStatus().id, all: ownBytes, memory: ownMemoryBytes };
    this.#quotas = [own, ...others];
    this.#bytes = Math.min(...this.#quotas.map(({ all }) => all));
    this.#memoryBytes = Math.min(this.#bytes, ...this.#quotas.map(({ memory }) => memory));
    this.#isOfVolume = ownMemoryBytes !== ownBytes;
    this.#refreshAt = clock.now() + REFRESH_MS;
    this.#options.onRefresh?.();
  }

  /**
   * The quotas in a peer's last report or hello. Those below this member's are kept on disk.
   * Otherwise a restart would let the store outgrow the smallest member while that one is away.
   */
  #announcedBy(id: NodeId, replica: MemberReplica): Partial<Capabilities> {
    const file = replica.formatsFile;
    const [report, format] = [this.#reports?.of(id), file.newestOf(id)];
    const heard = report?.quotaBytes ? report : decodeCapabilities(replica.releases.get(id));
    if (heard && format && replica.coreStatus().state === "running") {
      const { ownBytes } = this;
      const { ownMemoryBytes = ownBytes } = this.#options;
      const below = (own: number, its = own): number => (its < own && isCount(its) ? its : 0);
      const inMemory = below(ownMemoryBytes, heard.memoryQuotaBytes);
      file.note(id, format, [below(ownBytes, heard.quotaBytes), inMemory]);
    }
    const [quotaBytes, memoryQuotaBytes] = file.quotasOf(id);
    return heard ?? { quotaBytes, memoryQuotaBytes };
  }

  /**
   * Far from the quota, a put always fits. It counts as if its key were new, to save a lookup.
   * Together, such puts reserve at most a thousandth of the quota, the margin of `FULL_SHARE`.
   */
  #roughGrowthBy(command: Command): Growth | undefined {
    if (command.kind !== "put" || command.ignoreValue === true) return undefined;
    const bytes = versionBytes(command.key.length, command.value?.length ?? 0);
    const isSmall = this.#pending.data + bytes <= (1 - FULL_SHARE) * this.#memoryBytes;
    if (!isSmall || this.#counted(this.#pending) > this.#memoryBytes / 2) return undefined;
    return { kind: "data", bytes, grown: [], copied: [] };
  }

  /** Throws `NotDone` if the commands in flight copy too much. */
  #copiedBy({ copied }: Growth): number {
    let bytes = 0;
    // A put in flight may grow the key first.
    for (const key of copied) bytes += this.#store.sizes.bytesOf(key) + this.#largestBytes;
    const isTooMuch = this.#copiedBytes > 0 && this.#copiedBytes + bytes > COPIED_BYTES_MAX;
    if (bytes === 0 || !isTooMuch) return bytes;
    throw new NotDone("overloaded", "Too many puts with ignoreValue are in flight: try again");
  }

  #hasSpace(kind: Kind, bytes: number): boolean {
    const total = this.#counted(this.#pending) + bytes;
    if (total <= this.#memoryBytes) return true;
    if (kind === "data") return total <= this.#bytesNow;
    const ofKind = bytesByKind(this.#store)[kind] + this.#pending[kind] + bytes;
    return ofKind <= RESERVE_BYTES || total <= this.#bytesNow + RESERVE_BYTES;
  }

  #counted(pending: Readonly<Record<Kind, number>>): number {
    const { data, locks, leases, access } = bytesByKind(this.#store);
    return (
      data +
      pending.data +
      Math.max(0, locks + pending.locks - RESERVE_BYTES) +
      Math.max(0, leases + pending.leases - RESERVE_BYTES) +
      Math.max(0, access + pending.access - RESERVE_BYTES)
    );
  }

  #refuse({ kind, bytes }: Growth, lackedBytes: number): NotDone {
    if (this.#isNear) this.#report(lackedBytes);
    const text = `refuses writes that grow the store, which has ${this.#usage}: ${this.#remedy}`;
    this.#options.observe({ kind: "quota", subject: "full", text });
    const pendingBytes = this.#pending[kind];
    const pending = pendingBytes > 0 ? ` and ${sizeText(pendingBytes)} in flight` : "";
    const message = `No space for ${sizeText(bytes)} more${pending}, the store has ${this.#usage}`;
    return new NotDone("no-space", `${message}: ${this.#remedy}`);
  }

  /** Tells the other members of a refusal that they can't infer: see `Store.lackedBytes`. */
  #report(lackedBytes: number): void {
    const wasFull = this.isFull;
    this.#store.lackedBytes = lackedBytes;
    const now = this.#options.clock.now();
    const isNews = (this.isFull && !wasFull) || now >= this.#reportAt;
    if (!isNews || this.#isAtQuota) return;
    this.#reportAt = now + REFRESH_MS;
    this.#write(lackedBytes);
  }

  #write(lackedBytes: number): void {
    this.#reportedRevision = this.#store.revision;
    // The next refusal reports again.
    this.#propose?.(encodeSpaceReport(lackedBytes)).catch(() => {});
  }

  /** The tighter limit, as one on all data. What is added counts as if it stayed in memory. */
  get #bytesNow(): number {
    return Math.min(this.bytes, this.#memoryBytes + this.#store.sizes.movableBytes);
  }

  /** The share of the tighter limit that is used. */
  get #share(): number {
    const { usedBytes } = this;
    return Math.max(
      usedBytes / this.bytes,
      (usedBytes - this.#store.sizes.movableBytes) / this.#memoryBytes,
    );
  }

  get #isAtQuota(): boolean {
    return this.#share >= FULL_SHARE;
  }

  get #isNear(): boolean {
    // The limit for memory is never the higher one, and most stores are far below it.
    return this.usedBytes >= WARNING_SHARE * this.memoryBytes && this.#share >= WARNING_SHARE;
  }

  get #isMemoryTighter(): boolean {
    return this.#bytesNow < this.bytes && this.#share > this.usedBytes / this.bytes;
  }

  get #usage(): string {
    const { usedBytes, bytes } = this;
    if (!this.#isMemoryTighter) return `${sizeText(usedBytes)} of its quota of ${sizeText(bytes)}`;
    const inMemory = sizeText(usedBytes - this.#store.sizes.movableBytes);
    return `${inMemory} of its quota of ${sizeText(this.#memoryBytes)} in memory`;
  }

  /** Names the members whose quota applies, unless all have the same. */
  get #remedy(): string {
    const { bytes, memoryBytes } = this;
    const isOfMemory = this.#isMemoryTighter;
    const lowest = this.#quotas.filter(({ all, memory }) =>
      isOfMemory ? memory === memoryBytes : all === bytes,
    );
    const isShared = lowest.length === this.#quotas.length;
    const whom = isShared ? "all members" : listed(lowest.map(({ id }) => id));
    const isOfDisk = !isOfMemory && (memoryBytes < bytes || this.#isOfVolume);
    const remedy = `give ${whom} ${isOfDisk ? "a larger disk" : "more memory"} or a higher quotaBytes`;
    const relief = marksRemedy(this.#store, this.usedBytes) ?? "delete keys";
    return isShared
      ? `${relief}, or ${remedy}`
      : `that is the quota of ${whom}, so ${relief}, or ${remedy}`;
  }
}

const NOTHING: Readonly<Record<Kind, number>> = { data: 0, locks: 0, leases: 0, access: 0 };

/** Undefined unless the marks of `once` take about half of what counts against the quota. */
function marksRemedy(store: Store, usedBytes: number): string | undefined {
  if (bytesByKind(store).locks - RESERVE_BYTES < usedBytes / 2) return undefined;
  const found = store.range({ ...markKeys(""), limit: 1 }, OWNER);
  if (!("kvs" in found)) return undefined;
  const [first] = found.kvs;
  // One mark stands for all, as adding them up would block the event loop.
  const bytes = first ? found.count * versionBytes(first.key.length, first.value.length) : 0;
  if (bytes < usedBytes / 4) return undefined;
  return `pass rememberMs to once and forget some of its ${found.count} marks with holdfast marks forget PREFIX`;
}

export function sizeText(bytes: number): string {
  if (bytes < 1000) return `${bytes} bytes`;
  return bytes < 1e6 ? `${(bytes / 1e3).toFixed(1)} kB` : `${(bytes / 1e6).toFixed(1)} MB`;
}
