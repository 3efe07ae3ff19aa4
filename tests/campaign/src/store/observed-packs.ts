/** Gives simulated stores tiny packs, and opens each of their checkpoints (packs-3). */

import { type Store, StoreMachine, type StoreMachineOptions } from "@holdfast/kv";
import { crc32, isPack, type PackFiles, type Piece } from "@holdfast/replica";
import type { Run } from "@holdfast/sim";
import { Dice } from "@holdfast/sim";
import { Random } from "@holdfast/virtual";
import { fillIn, type PackBytes } from "./at-once.ts";
import { judge, same } from "./replay.ts";

export const PACK_MARKS = [
  "packs: a checkpoint shares one with the last",
  "packs: a store goes back to plain snapshots",
  "packs: a store is restored from them",
  "packs: one that isn't on disk is written again",
] as const;

export class ObservedPacks {
  readonly packing: StoreMachineOptions["packing"];
  readonly mark: (name: (typeof PACK_MARKS)[number]) => void;
  /** All that any node has written. The check doesn't read the disk, which may be damaged. */
  readonly #bytes = new Map<number, readonly Uint8Array[]>();

  constructor(seed: string | number, mark: ObservedPacks["mark"], hasCache: boolean) {
    const dice = new Dice(new Random(seed).fork("packs"));
    const thresholdBytes = dice.pick([1, 1, 1, 300, 1000]);
    const packBytes = dice.spreadWhole(100, 2000);
    // Most values are short, and only those that follow the rows can leave memory.
    const inlineBytesMax = hasCache ? 0 : undefined;
    this.packing = { thresholdBytes, packBytes, inlineBytesMax, crc32, isAllowed: () => true };
    this.mark = mark;
  }

  readonly bytesOf: PackBytes = (id) => Buffer.concat(this.#bytes.get(id) ?? []);

  async *save(
    machine: StoreMachine,
    run: Run,
    { resume, files }: { readonly resume: () => void; readonly files: PackFiles },
  ): AsyncGenerator<Piece, void> {
    const { hasPacks } = machine.store;
    const expected = contentOf(machine.store, this.bytesOf);
    const image: Uint8Array[] = [];
    for await (const piece of machine.saveWithPacks(resume, this.#observed(files))) {
      image.push(...(isPack(piece) ? (this.#bytes.get(piece.id) ?? []) : [piece.slice()]));
      yield piece;
    }
    const opened = new StoreMachine({ pause: async () => {}, packing: this.packing });
    const actual = await opened
      .restore(streamOf(image))
      .then(() => contentOf(opened.store, this.bytesOf), String);
    judge(run, () => same("packs: a checkpoint opens to another store", actual, expected));
    if (hasPacks && !opened.store.hasPacks)
      this.mark("packs: a store goes back to plain snapshots");
  }

  #observed(files: PackFiles): PackFiles {
    const bytes = this.#bytes;
    const written = new Set<number>();
    return {
      has: (pack) => {
        const isThere = files.has(pack);
        if (written.has(pack.id)) return isThere;
        if (isThere) this.mark("packs: a checkpoint shares one with the last");
        else this.mark("packs: one that isn't on disk is written again");
        return isThere;
      },
      keepDamaged: (pack) => files.keepDamaged(pack),
      atEnd: (work) => files.atEnd(work),
      write: (chunksOf) =>
        files.write(async function* (id) {
          const chunks: Uint8Array[] = [];
          bytes.set(id, chunks);
          written.add(id);
          for await (const chunk of chunksOf(id)) {
            chunks.push(chunk.slice());
            yield chunk;
          }
        }),
    };
  }
}

function contentOf(store: Store, bytesOf: PackBytes): unknown {
  const hashing = store.reads.hash(0);
  let step = hashing.next();
  for (; step.done !== true; step = hashing.next()) fillIn(step.value?.wanted ?? [], bytesOf);
  const leases = store.leases.leaseIds().map((id) => store.leases.lease(id));
  return {
    history: step.value,
    leases,
    dataBytes: store.sizes.dataBytes,
    auth: store.auth.revision,
  };
}

async function* streamOf(chunks: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* chunks;
}
