/**
 * Notices when calls wait for libuv's thread pool, which the application shares (fault:pool-full).
 */

import { randomFill } from "node:crypto";
import { clearTimeout, setTimeout } from "./timers.ts";

/** A pool that starts nothing for this long is full. Far less than an election timeout. */
const PATIENCE_MS = 100;

/** Markers that have waited too long, and still do. */
const overdue = new Set<Marker>();
/** Markers of the calls that wait in the pool, with no other thread to run them. */
const awaited = new Set<Marker>();

let isClaimed = false;

/**
 * Declares that no application runs in this process. Our own slow jobs take three threads at most:
 * one for passwords, and two for names. So the default pool always has one for the disk.
 */
export function claimPool(): void {
  isClaimed = process.env["UV_THREADPOOL_SIZE"] === undefined;
}

export function isPoolClaimed(): boolean {
  return isClaimed;
}

/**
 * A tiny job for the pool. Jobs start in order, so the one after a marker hasn't started unless the
 * marker has. That distinguishes a full pool from a slow disk.
 */
export class Marker {
  /** Resolves with true when the marker has run, or with false once the pool counts as full. */
  readonly isPrompt: Promise<boolean>;
  /** The job fills them, which shows without a turn of the event loop. */
  readonly #bytes = Buffer.alloc(8);

  constructor() {
    this.isPrompt = new Promise((resolve) => {
      const timer = setTimeout(() => {
        if (!this.hasRun) overdue.add(this);
        resolve(this.hasRun);
      }, PATIENCE_MS);
      randomFill(this.#bytes, () => {
        clearTimeout(timer);
        overdue.delete(this);
        resolve(true);
      });
    });
  }

  get hasRun(): boolean {
    return this.#bytes.some((byte) => byte !== 0);
  }

  /** Waits for the call that was started right after this marker. */
  async waitFor<T>(call: Promise<T>): Promise<T> {
    awaited.add(this);
    try {
      return await call;
    } finally {
      awaited.delete(this);
    }
  }
}

export function isPoolFull(): boolean {
  return overdue.size > 0;
}

/** Whether a call to the disk is late because the pool hasn't started it. */
export function isWaitingForPool(): boolean {
  return [...awaited].some((marker) => overdue.has(marker));
}
