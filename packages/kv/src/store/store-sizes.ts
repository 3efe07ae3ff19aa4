/** How large a store is, in the measures that the quota, the snapshots and the metrics need. */

import { type KeySpace, versionBytes } from "../storage/key-space.ts";
import { NONE } from "../storage/versions.ts";

export class StoreSizes {
  /** A restore replaces its keys. */
  readonly #content: { readonly keys: KeySpace };

  constructor(content: { readonly keys: KeySpace }) {
    this.#content = content;
  }

  /** Bytes that the keys and values of all versions take up, and those of them that are needed. */
  get heldBytes(): number {
    return this.#content.keys.versions.heldBytes;
  }

  get liveBytes(): number {
    return this.#content.keys.versions.liveBytes;
  }

  /** About the size of a snapshot, which lacks what is kept only for watches. */
  get snapshotBytes(): number {
    const { dataBytes, obsolete, compactedTo } = this.#content.keys;
    return Math.min(this.liveBytes, dataBytes + obsolete.bytesFrom(compactedTo));
  }

  /** Bytes of the keys that exist, with their values and 64 for each, without any history. */
  get dataBytes(): number {
    return this.#content.keys.dataBytes;
  }

  /** The number of keys that exist. */
  get keyCount(): number {
    return this.#content.keys.keyCount;
  }

  /** The part of {@link dataBytes} that need not be in memory. */
  get movableBytes(): number {
    return this.#content.keys.layout !== undefined ? this.#content.keys.movableBytes : 0;
  }

  /** The size of the values that are only on disk, history included. */
  get onDiskBytes(): number {
    return this.#content.keys.versions.addresses.bytes;
  }

  /** What one key adds to {@link dataBytes}; 0 if it doesn't exist. */
  bytesOf(key: Uint8Array): number {
    const version = this.#content.keys.find(key);
    if (version === NONE) return 0;
    return versionBytes(key.length, this.#content.keys.versions.valueLength(version));
  }

  /** The part of {@link dataBytes} for which the option `isLockKey` is true. */
  get lockBytes(): number {
    return this.#content.keys.lockBytes;
  }

  /** The part of {@link lockBytes} for which the option `isOptionalKey` is true. */
  get optionalBytes(): number {
    return this.#content.keys.optionalBytes;
  }

  /** What one key adds to {@link lockBytes}. */
  lockBytesOf(key: Uint8Array): number {
    const version = this.lockBytes > 0 ? this.#content.keys.find(key) : NONE;
    return version === NONE ? 0 : this.#content.keys.lockBytesOf(version, key);
  }

  /** Bytes of the versions that were written since the last compaction, current ones included. */
  get historyBytes(): number {
    return this.#content.keys.history.bytes;
  }

  /** The size of its packs, in bytes; 0 if it has none. */
  get packedBytes(): number {
    return this.#content.keys.layout?.fileBytes ?? 0;
  }
}
