/**
 * Limits the memory of the log (space-7). A large state is saved only after as many bytes of
 * entries (machine-9), and those may not fit into memory. So memory keeps a window with the newest
 * entries, and the older ones are unloaded: they are read from their segments when they are needed.
 *
 * The queue of the state machine would still keep every entry that it hasn't applied. So a machine
 * that lags gets no more entries until it has worked off most of that queue.
 */

import type { Entry, Index } from "@holdfast/raft";
import { assert } from "@holdfast/raft";
import { ENTRY_MEMORY_BYTES } from "../store/wal/kept-entries.ts";
import { EntryLoader, type LoaderOptions } from "./entry-loader.ts";

/** The window moves in this many steps, so that its bookkeeping is small. */
const STEPS = 16;
/** The queue of a machine that is fed from the disk. A longer one would only age in the heap. */
const READ_AHEAD_BYTES = 1 << 20;

export interface WindowOptions extends LoaderOptions {
  readonly logMemoryBytes: number;
  /** The size of the entries that wait to be applied. */
  readonly queuedBytes: () => number;
}

interface Step {
  readonly last: Index;
  readonly bytes: number;
}

export class LogWindow {
  /** Whether `check` has anything to do. It is false in most turns, unless the state is large. */
  isActive = false;
  readonly #options: WindowOptions;
  /** Oldest first. Those of compacted entries stay until the window has passed them. */
  readonly #steps: Step[] = [];
  #bytes = 0;
  /** The part of `#bytes` that came after the last step. */
  #openBytes = 0;
  #loader: EntryLoader | undefined;

  constructor(options: WindowOptions) {
    const { log } = options.core.raft;
    this.#options = options;
    this.isActive = log.unloadedTo > 0;
    this.count(log.entries);
  }

  /** Whether the queue of the state machine has space for more entries. */
  get mayApply(): boolean {
    const { core, logMemoryBytes, queuedBytes } = this.#options;
    const { handed, applied, log } = core.raft;
    const bytes = queuedBytes() + (handed - applied) * ENTRY_MEMORY_BYTES;
    return bytes <= logMemoryBytes / 2 && (handed >= log.unloadedTo || bytes <= READ_AHEAD_BYTES);
  }

  /** Counts entries that are appended to the log. */
  count(entries: readonly Entry[]): void {
    const { logMemoryBytes } = this.#options;
    for (const { index, data } of entries) {
      this.#bytes += data.length + ENTRY_MEMORY_BYTES;
      this.#openBytes += data.length + ENTRY_MEMORY_BYTES;
      if (this.#openBytes * STEPS < logMemoryBytes) continue;
      this.#steps.push({ last: index, bytes: this.#openBytes });
      this.#openBytes = 0;
    }
    if (this.#bytes > logMemoryBytes) this.isActive = true;
  }

  /** Unloads what has left the window, and loads what is needed. Call it at the end of a turn. */
  check(): void {
    const { core, logMemoryBytes } = this.#options;
    const { log, commit } = core.raft;
    // The leader needs the sizes of uncommitted entries, and the next entry the time of the last.
    const unloadable = Math.min(commit, log.durable, log.lastIndex - 1);
    for (let step = this.#steps[0]; step && this.#bytes > logMemoryBytes; step = this.#steps[0]) {
      const index = Math.min(step.last, unloadable);
      if (index > log.inMemoryAfter) log.unload(index);
      if (index < step.last) break;
      this.#bytes -= step.bytes;
      assert(this.#bytes >= this.#openBytes, "log window: more bytes left it than came in");
      this.#steps.shift();
    }
    const hasUnloaded = log.unloadedTo > log.startIndex;
    if (hasUnloaded) this.#loader ??= new EntryLoader(this.#options);
    this.#loader?.check();
    this.isActive = hasUnloaded || this.#bytes > logMemoryBytes;
  }

  /** Reads an unloaded entry. Rejects with `WalDamagedError` or a `DiskError`. */
  read(index: Index): Promise<Entry> {
    this.#loader ??= new EntryLoader(this.#options);
    return this.#loader.read(index);
  }

  /** Resolves when the disk is idle. */
  async stop(): Promise<void> {
    await this.#loader?.stop();
  }
}
