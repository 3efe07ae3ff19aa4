/**
 * Keeps file descriptors in reserve, so that the log can go on when the process has run out of
 * them.
 */

import { devNull } from "node:os";
import { codeOf } from "../system/error-code.ts";
import type { FileSystem } from "./file-system.ts";

/** More than the log and the snapshots open at the same time. */
const RESERVED = 8;

export interface ReservingFileSystem extends FileSystem {
  /** Whether some of the reserved descriptors are in use. */
  isReserveUsed(): boolean;
  /** Closes the reserved descriptors. No new ones are reserved. */
  release(): void;
}

/** Wraps a file system: calls that need a descriptor can use the reserved ones. */
export function withReserve(fs: FileSystem): ReservingFileSystem {
  const reserve = new Reserve(fs);
  return {
    ...fs,
    open: (path, flags) => reserve.open(path, flags),
    close: (fd) => reserve.close(fd),
    list: (path) => reserve.withSpare(() => fs.list(path)),
    isReserveUsed: () => reserve.isUsed,
    release: () => reserve.release(),
  };
}

class Reserve {
  readonly #fs: FileSystem;
  readonly #spare: number[] = [];
  #wanted = RESERVED;

  constructor(fs: FileSystem) {
    this.#fs = fs;
    this.#refill();
  }

  get isUsed(): boolean {
    return this.#spare.length < this.#wanted;
  }

  async open(path: string, flags: string): Promise<number> {
    try {
      return await this.#fs.open(path, flags);
    } catch (error) {
      if (!isOutOfDescriptors(error)) throw error;
      return this.withSpare(() => this.#fs.openSync(path, flags));
    }
  }

  /**
   * Runs `action`, and closes spare descriptors while there is none for it. Must be synchronous:
   * otherwise a connection that waits to be accepted would take the free descriptor.
   */
  withSpare<T>(action: () => T): T {
    try {
      for (;;) {
        try {
          return action();
        } catch (error) {
          if (!isOutOfDescriptors(error) || this.#spare.length === 0) throw error;
          this.#closeSpare(1);
        }
      }
    } finally {
      this.#refill();
    }
  }

  async close(fd: number): Promise<void> {
    if (this.#spare.length >= this.#wanted) return this.#fs.close(fd);
    try {
      this.#fs.closeSync(fd);
    } finally {
      this.#refill();
    }
  }

  release(): void {
    this.#wanted = 0;
    this.#closeSpare(RESERVED);
  }

  #closeSpare(count: number): void {
    for (const spare of this.#spare.splice(0, count)) {
      try {
        this.#fs.closeSync(spare);
      } catch {
        // The descriptor is closed anyway, and nothing was written to it.
      }
    }
  }

  #refill(): void {
    while (this.#spare.length < this.#wanted) {
      try {
        this.#spare.push(this.#fs.openSync(devNull, "r"));
      } catch {
        return; // The next call tries again.
      }
    }
  }
}

function isOutOfDescriptors(error: unknown): boolean {
  return ["EMFILE", "ENFILE"].includes(codeOf(error));
}
