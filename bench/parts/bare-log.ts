/** The minimum that a durable write costs: writes to allocated space, followed by a sync. */

import { closeSync, fdatasync, fdatasyncSync, openSync, writeSync } from "node:fs";
import { join } from "node:path";

const BLOCK = new Uint8Array(1 << 20);

/** A file with a fixed length. Writes start again at the beginning when it is full. */
export class BareLog {
  private readonly fd: number;
  private readonly fileBytes: number;
  private position = 0;

  constructor(dir: string, fileBytes: number) {
    this.fd = openSync(join(dir, "bare.log"), "w+");
    this.fileBytes = fileBytes;
    for (let at = 0; at < fileBytes; at += BLOCK.length) {
      writeSync(this.fd, BLOCK, 0, Math.min(BLOCK.length, fileBytes - at), at);
      fdatasyncSync(this.fd);
    }
  }

  /** Writes `bytes` and syncs, like a log with one batch. */
  append(bytes: Uint8Array): Promise<void> {
    if (this.position + bytes.length > this.fileBytes) this.position = 0;
    writeSync(this.fd, bytes, 0, bytes.length, this.position);
    this.position += bytes.length;
    return new Promise((resolve, reject) => {
      fdatasync(this.fd, (error) => (error === null ? resolve() : reject(error)));
    });
  }

  close(): void {
    closeSync(this.fd);
  }
}

/**
 * The minimum for many writers: collects their bytes in a buffer, and writes and syncs the buffer
 * while the next one fills. Without records, checksums or order.
 */
export class GatheringLog {
  private readonly bare: BareLog;
  private readonly data: Uint8Array;
  private waiting: (() => void)[] = [];
  private isRunning = false;

  /** Each append writes `data`. */
  constructor(bare: BareLog, data: Uint8Array) {
    this.bare = bare;
    this.data = data;
  }

  append(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.waiting.push(resolve);
      if (this.isRunning) return;
      this.isRunning = true;
      this.run().catch(reject);
    });
  }

  private async run(): Promise<void> {
    // Wait for all appends of this turn, so that they share the first sync.
    await undefined;
    while (this.waiting.length > 0) {
      const batch = this.waiting;
      this.waiting = [];
      const bytes = Buffer.allocUnsafe(batch.length * this.data.length);
      for (let at = 0; at < batch.length; at++) bytes.set(this.data, at * this.data.length);
      await this.bare.append(bytes);
      for (const resolve of batch) resolve();
      await undefined;
    }
    this.isRunning = false;
  }
}
