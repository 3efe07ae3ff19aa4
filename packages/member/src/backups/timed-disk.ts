/** Puts a time limit on each call to the directory for backups, which may be a mount that hangs. */

import { settles } from "@holdfast/library";
import { type Clock, DiskError, type Signal } from "@holdfast/replica";
import type { TargetDisk, TargetFile } from "./backup-options.ts";

export class TimedDisk implements TargetDisk {
  readonly #disk: TargetDisk;
  readonly #clock: Clock;
  readonly #limits: { readonly timeoutMs: number; readonly signal: Signal };
  /** Calls that were given up. They may still take effect, so no other begins before they end. */
  #overdue = 0;

  /** When `signal` fires, all calls fail, and the disk is closed. */
  constructor(disk: TargetDisk, clock: Clock, timeoutMs: number, signal: Signal) {
    this.#disk = disk;
    this.#clock = clock;
    this.#limits = { timeoutMs, signal };
    signal.addEventListener("abort", () => disk.close?.());
  }

  list(): Promise<readonly string[]> {
    return this.#run(() => this.#disk.list());
  }

  open(name: string): Promise<TargetFile> {
    return this.#file(() => this.#disk.open(name));
  }

  create(name: string): Promise<TargetFile> {
    return this.#file(() => this.#disk.create(name));
  }

  rename(from: string, to: string): Promise<void> {
    return this.#run(() => this.#disk.rename(from, to));
  }

  remove(name: string): Promise<void> {
    return this.#run(() => this.#disk.remove(name));
  }

  syncDirectory(): Promise<void> {
    return this.#run(() => this.#disk.syncDirectory());
  }

  async #file(open: () => Promise<TargetFile>): Promise<TargetFile> {
    const file = await this.#run(open, (late) => late.close());
    return {
      name: file.name,
      get size() {
        return file.size;
      },
      read: (position, length, into) => this.#run(() => file.read(position, length, into)),
      write: (position, bytes) => file.write(position, bytes),
      sync: () => this.#run(() => file.sync()),
      close: () => {
        // Also while other calls are refused, or the descriptor would be lost.
        const closed = file.close();
        closed.catch(() => {});
        return this.#run(() => closed);
      },
    };
  }

  /** `discard` gets a result that comes too late. */
  async #run<T>(begin: () => Promise<T>, discard?: (late: T) => Promise<void>): Promise<T> {
    if (this.#overdue === 0 && !this.#limits.signal.aborted) {
      const call = begin();
      if (await settles(this.#clock, call, this.#limits)) return await call;
      const end = (): void => void this.#overdue--;
      this.#overdue++;
      call.then(discard).then(end, end);
    }
    const waited = `${Math.round(this.#limits.timeoutMs / 1000)} s`;
    throw new DiskError("io", `The directory hasn't answered for more than ${waited}`);
  }
}
