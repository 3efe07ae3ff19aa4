/** Reads a snapshot in small chunks, so that it never holds up other work (G10). */

import { SnapshotRefusedError } from "../errors.ts";
import { maybe } from "../maybe.ts";
import type { Clock } from "../ports.ts";
import { isPack, type Piece } from "../store/packs/pack.ts";
import { SLICE_BYTES } from "../store/snapshots/image.ts";

/** Splits large chunks, and gives other work a turn after each time slice. */
export class Slicer {
  readonly #clock: Clock;
  readonly #sliceMs: number;

  constructor(clock: Clock, sliceMs: number) {
    this.#clock = clock;
    this.#sliceMs = sliceMs;
  }

  async *slice<T extends Piece>(
    chunks: Iterable<T> | AsyncIterable<T>,
    isStopped: () => boolean,
  ): AsyncGenerator<T | Uint8Array> {
    let until = this.#clock.now() + this.#sliceMs;
    for await (const chunk of chunks) {
      if (isPack(chunk)) {
        yield chunk;
        continue;
      }
      for (let at = 0; at < chunk.length; at += SLICE_BYTES) {
        if (isStopped()) throw new SnapshotRefusedError("The member has stopped");
        yield chunk.length <= SLICE_BYTES ? chunk : chunk.subarray(at, at + SLICE_BYTES);
        if (this.#clock.now() < until && !maybe?.("snapshots: pause after a piece")) continue;
        await new Promise<void>((resolve) => {
          this.#clock.soon(resolve);
        });
        until = this.#clock.now() + this.#sliceMs;
      }
    }
  }
}
