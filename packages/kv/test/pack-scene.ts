/** Stores that save themselves in packs, which are kept in memory. */

import { framesOf, type Store, StoreMachine } from "@holdfast/kv";
import { crc32 } from "@holdfast/testkit";

interface Pack {
  id: number;
  length: number;
}

/** Packs in memory. */
export class Files {
  readonly packs = new Map<number, Buffer>();
  /** Those of the last checkpoint. */
  listed: Pack[] = [];
  writtenBytes = 0;
  writesLeft = Number.POSITIVE_INFINITY;
  #lastId = 0;
  #atEnd: ((isDurable: boolean) => Promise<void>) | undefined;

  has({ id }: Pack) {
    return this.packs.has(id);
  }

  async keepDamaged() {
    return false;
  }

  async write(chunks: (id: number) => AsyncIterable<Uint8Array>) {
    if (this.writesLeft-- <= 0) throw new Error("full");
    const id = ++this.#lastId;
    const copies: Uint8Array[] = [];
    for await (const chunk of chunks(id)) copies.push(chunk.slice());
    const bytes = Buffer.concat(copies);
    this.packs.set(id, bytes);
    this.writtenBytes += bytes.length;
    return { id, length: bytes.length, crc: crc32(bytes) };
  }

  atEnd(work: (isDurable: boolean) => Promise<void>) {
    this.#atEnd = work;
  }

  /** Resolves with the image. `between` is called after each piece. */
  async save(machine: StoreMachine, between = () => {}, isDurable = true) {
    const image: Uint8Array[] = [];
    this.listed = [];
    for await (const piece of machine.saveWithPacks(() => {}, this)) {
      if ("crc" in piece) this.listed.push(piece);
      image.push("crc" in piece ? (this.packs.get(piece.id) as Buffer) : piece.slice());
      between();
    }
    await this.#atEnd?.(isDurable);
    this.#atEnd = undefined;
    return Buffer.concat(image);
  }
}

export function machineWith(packBytes: number, others = {}) {
  const packing = { thresholdBytes: 0, packBytes, crc32, isAllowed: () => true, ...others };
  return new StoreMachine({ slabBytes: 512, pause: async () => {}, packing });
}

export async function* streamOf(bytes: Uint8Array, size = 97) {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

/** All that a plain snapshot has, wherever its frames end. */
export async function contentOf(snapshot: Iterable<Uint8Array>) {
  const frames: Record<string, unknown>[] = [];
  for await (const frame of framesOf(streamOf(Buffer.concat([...snapshot]))))
    frames.push({ ...frame });
  const lists = (["leases", "state", "changes"] as const).map((name) =>
    frames.flatMap((frame) => frame[name]),
  );
  return [frames[0], ...lists];
}

export function put(store: Store, key: number, valueBytes: number) {
  const value = Buffer.alloc(valueBytes, store.revision);
  store.apply({ kind: "put", key: Buffer.from(`key ${key}`), value }, 0);
}

export function compact(store: Store) {
  store.apply({ kind: "compact", revision: store.revision }, 0);
}
