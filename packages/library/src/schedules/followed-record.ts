/** A process's copy of the record of a schedule. It may lag, so each write is conditional. */

import type { Compare } from "@holdfast/kv";
import type { Signal } from "@holdfast/replica";
import type { Platform } from "../platform.ts";
import { retry } from "../waiting/retry.ts";
import { swapOutcome } from "./outcome-swap.ts";
import { readRecord, type ScheduleRecord, type Stored, storedIn } from "./record.ts";
import { swapRecord, type Update } from "./record-swap.ts";

/** Returns what is to replace the given record; undefined to leave it as it is. */
export type Change = (record: ScheduleRecord) => Update | undefined;

/** Its calls wait through any outage, until their signal fires. */
export class FollowedRecord {
  readonly #platform: Platform;
  readonly #name: string;
  readonly #onChange: () => void;
  #stored: Stored = storedIn(undefined, 0);

  constructor(platform: Platform, name: string, onChange: () => void) {
    this.#platform = platform;
    this.#name = name;
    this.#onChange = onChange;
  }

  get record(): ScheduleRecord | undefined {
    return this.#stored.record;
  }

  /** The revision of the store that the copy is of. */
  get revision(): number {
    return this.#stored.revision;
  }

  /** Answers and events may overtake each other, so an older state is ignored. */
  take(stored: Stored): void {
    const { revision, version } = this.#stored;
    if (stored.revision <= revision) return;
    this.#stored = stored;
    if (stored.version !== version) this.#onChange();
  }

  async read(signal: Signal): Promise<void> {
    const { clock, store } = this.#platform;
    this.take(await retry(clock, signal, (options) => readRecord(store, this.#name, options)));
  }

  /** Stores a plan or a runner if the copy is current. Resolves with whether it has. */
  swap(update: Update, signal: Signal): Promise<boolean> {
    return this.#write(swapRecord, update, signal);
  }

  async #write(
    by: typeof swapRecord,
    { record, rows }: Update,
    signal: Signal,
    guard?: Compare,
  ): Promise<boolean> {
    const { clock, store } = this.#platform;
    const swap = { name: this.#name, before: this.#stored, record, rows, guard };
    const now = await retry(clock, signal, (options) => by(store, swap, options));
    this.take(now);
    return now.isWritten;
  }

  /**
   * Applies `change` to the newest record, unless there is none or `guard` fails. `change` may be
   * given its own result, if the answer to a write was lost.
   */
  async update(change: Change, signal: Signal, guard?: Compare): Promise<void> {
    for (let tried = -1; tried !== this.#stored.version; ) {
      tried = this.#stored.version;
      const update = this.record && change(this.record);
      if (update === undefined || (await this.#write(swapOutcome, update, signal, guard))) return;
    }
  }
}
