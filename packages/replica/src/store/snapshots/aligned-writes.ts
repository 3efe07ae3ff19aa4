/**
 * Joins chunks into large writes that end at multiples of their size. The page cache can then use
 * large pages, which takes less CPU time in the kernel.
 */

import { ByteWriter } from "../../bytes/byte-writer.ts";
import type { DiskFile } from "../../ports.ts";

/** The buffer grows from here, as most snapshots are far smaller than a block. */
const FIRST_BYTES = 1 << 10;

export class AlignedWrites {
  readonly #file: Pick<DiskFile, "write">;
  readonly #blockBytes: number;
  readonly #pending = new ByteWriter(FIRST_BYTES);
  /** Where the pending bytes belong in the file. */
  #offset: number;

  constructor(file: Pick<DiskFile, "write">, offset: number, blockBytes: number) {
    this.#file = file;
    this.#offset = offset;
    this.#blockBytes = blockBytes;
  }

  /** The caller may overwrite `chunk` afterwards. */
  add(chunk: Uint8Array): void {
    for (let at = 0; at < chunk.length; ) {
      const room = this.#blockBytes - (this.#offset % this.#blockBytes) - this.#pending.length;
      const part = chunk.subarray(at, at + room);
      at += part.length;
      if (part.length === this.#blockBytes) {
        this.#write(part);
        continue;
      }
      this.#pending.raw(part);
      if (part.length === room) this.flush();
    }
  }

  flush(): void {
    if (this.#pending.length > 0) this.#write(this.#pending.view());
    this.#pending.reset();
  }

  #write(bytes: Uint8Array): void {
    this.#file.write(this.#offset, bytes);
    this.#offset += bytes.length;
  }
}
