/**
 * Gives each disk the size that docs/reference/limits.md plans: one snapshot more than are kept,
 * and space for the log. That page's figure for the log fits the default options, so here it
 * is twice the log that the drawn options keep. The disks grow with the data, as no plan knows in
 * advance how much there will be.
 */

import type { Raft, Write } from "@holdfast/raft";
import { entryBytes } from "@holdfast/raft";
import { type Probe, REPLICA_DEFAULTS } from "@holdfast/replica";
import type { SimDisk } from "@holdfast/virtual";
import type { Knobs, Settings } from "../plan/settings.ts";

interface Server {
  readonly disk: SimDisk;
  readonly knobs: Knobs;
}

/** What the log adds to an entry that is written and synced by itself. */
const RECORD_BYTES = 32;
/** The log's first and last segment are partly unused, and one is prepared. */
const EXTRA_SEGMENTS = 3;
/** The identity, and the headers of snapshots. */
const SMALL_FILES_BYTES = 2048;

export class DiskPlan {
  readonly #isSized: boolean;
  /** A rare path leaves segments nearly empty, which no real log does. They get extra space. */
  readonly #wastesSegments: boolean;
  readonly #options = new WeakMap<Server, Knobs & typeof REPLICA_DEFAULTS>();
  /** The largest values so far, on any server. */
  #snapshotBytes = 0;
  #entryBytes = 0;
  #entries = 0;
  #unapplied = 0;

  constructor(isSized: boolean, maybe: Settings["maybe"] = {}) {
    this.#isSized = isSized;
    this.#wastesSegments = maybe["wal: begin a segment early"] !== undefined;
  }

  /** For each process of the server. */
  probe(server: Server): Probe {
    let raft: Raft | undefined;
    let plannedFor = this.#snapshotBytes;
    this.resize(server);
    return {
      opened: (opened) => {
        raft = opened;
      },
      writing: (write) => {
        if (raft !== undefined) this.#note(write, raft);
        this.resize(server);
      },
      stepping: ({ kind }) => {
        // A follower that receives a snapshot writes no log, and heartbeats put off its ticks.
        if (kind === "tick" || plannedFor < this.#snapshotBytes) this.resize(server);
        plannedFor = this.#snapshotBytes;
      },
    };
  }

  snapshotRead(server: Server, bytes: number): void {
    this.#snapshotBytes = Math.max(this.#snapshotBytes, bytes);
    this.resize(server);
  }

  resize(server: Server): void {
    if (!this.#isSized) return;
    const options = this.#options.get(server) ?? { ...REPLICA_DEFAULTS, ...server.knobs };
    this.#options.set(server, options);
    const {
      snapshotsKept: kept,
      segmentBytes,
      trailingEntries = Number.POSITIVE_INFINITY,
    } = options;
    const interval = Math.min(
      (options.snapshotEveryEntries || Number.POSITIVE_INFINITY) * this.#entryBytes,
      (options.snapshotEveryBytes || Number.POSITIVE_INFINITY) + this.#entryBytes,
    );
    const usual = kept * interval + (trailingEntries + this.#unapplied) * this.#entryBytes;
    const logBytes = Math.min(usual || 0, this.#entries * this.#entryBytes);
    server.disk.faults.capacityBytes =
      (Math.max(kept, 2) + 1) * this.#snapshotBytes +
      2 * (logBytes + EXTRA_SEGMENTS * segmentBytes) +
      SMALL_FILES_BYTES +
      this.#unplannedBytes(server);
  }

  #note({ entries }: Write, { log, applied }: Raft): void {
    for (const entry of entries) {
      this.#entryBytes = Math.max(this.#entryBytes, entryBytes(entry) + RECORD_BYTES);
    }
    this.#entries = Math.max(this.#entries, log.lastIndex);
    this.#unapplied = Math.max(this.#unapplied, log.lastIndex - applied);
  }

  /** Only an operator removes the files that were set aside, so the plan leaves them out. */
  #unplannedBytes({ disk }: Server): number {
    let bytes = 0;
    for (const [name, { size }] of disk.state.visibleNames()) {
      const isSetAside = name.endsWith(".lost") || name.endsWith(".damaged");
      // A wasted segment keeps its space while it waits to be reused.
      if (isSetAside || (this.#wastesSegments && /\.log$|spare-/.test(name))) bytes += size;
      // The guide's figure for the log also covers a member's saved state and its replacement.
      if (name === "state.dat") bytes += 2 * size;
    }
    return bytes;
  }
}
