/**
 * Measures a part of a range, and encodes it as the field `kvs` of etcd's `RangeResponse`. Both
 * read the rows of the store directly, because an object for each key would double the CPU time.
 */

import { assert } from "../assert.ts";
import type { LateValues } from "../cache/late-values.ts";
import { storedPairBytes, writeVersion, writeWithoutValue } from "../protobuf/key-value.ts";
import { LENGTH_DELIMITED } from "../protobuf/proto-reader.ts";
import { ProtoWriter } from "../protobuf/proto-writer.ts";
import type { RangeRequest } from "../request.ts";
import type { KeySpace } from "../storage/key-space.ts";
import type { Versions } from "../storage/versions.ts";
import { readPart } from "./read-range.ts";

const KVS_TAG = (2 << 3) | LENGTH_DELIMITED;
const NO_BYTES = new Uint8Array(0);

/** The place of a value that is on disk, in an encoding that lacks it. */
interface Gap {
  /** The number of encoded bytes after it. */
  readonly following: number;
  /** Valid once the value has arrived. */
  value: Uint8Array;
}

export class ProtobufPart {
  /** The limit has left out keys. */
  readonly more: boolean;
  /** The key from which to go on; undefined after the last one. */
  readonly next: Uint8Array | undefined;
  /** The length of its longest value. */
  readonly largest: number;
  /** The exact size of its encoding. */
  readonly bytes: number;
  readonly #versions: Versions;
  readonly #keysOnly: boolean;
  readonly #found: number[] = [];
  /** The size of its values that are on disk. */
  readonly #diskBytes: number;

  /**
   * Selects at most `countMax` keys, and stops as soon as their encoding reaches `bytesMax`. The
   * part is valid until the store changes.
   */
  constructor(
    keys: KeySpace,
    request: RangeRequest & { readonly revision: number },
    countMax: number,
    bytesMax: number,
  ) {
    const { versions } = keys;
    const keysOnly = request.keysOnly === true;
    const found = this.#found;
    let [more, bytes, diskBytes, largest] = [false, 0, 0, 0];
    // One pass adds up all sizes, because the rows of overwritten keys are scattered in memory.
    const next = readPart(keys, request, request.revision, (version) => {
      more = found.length === countMax;
      if (more) return false;
      found.push(version);
      bytes += storedPairBytes(versions, version, keysOnly);
      const valueLength = keysOnly ? 0 : versions.valueLength(version);
      if (versions.isOnDisk(version)) diskBytes += valueLength;
      largest = Math.max(largest, valueLength);
      return bytes < bytesMax;
    });
    this.more = more;
    this.next = more ? undefined : next;
    this.largest = largest;
    this.bytes = bytes;
    this.#versions = versions;
    this.#keysOnly = keysOnly;
    this.#diskBytes = diskBytes;
  }

  /** The number of its keys. */
  get count(): number {
    return this.#found.length;
  }

  /**
   * Encodes what is in memory now, and adds the values on disk to `late`. Those take no memory
   * until they arrive (cache-11). Call the returned function then, to get the whole encoding.
   * `allocate` may return more memory than it is asked for, and needn't zero it.
   */
  encode(late: LateValues, allocate: (bytes: number) => ArrayBuffer): () => Uint8Array {
    const diskBytes = this.#diskBytes;
    const inMemory = this.bytes - diskBytes;
    const writer = new ProtoWriter(diskBytes > 0 ? new ArrayBuffer(inMemory) : allocate(inMemory));
    const gaps = this.#write(writer, late);
    const encoded = writer.view();
    assert(encoded.length === inMemory, "protobuf part: its encoding has another size");
    if (gaps.length === 0) return () => encoded;
    const { bytes } = this;
    return () => fill(new Uint8Array(allocate(bytes), 0, bytes), encoded, gaps);
  }

  /** The writer goes from back to front, so the last gap comes first. */
  #write(writer: ProtoWriter, late: LateValues): readonly Gap[] {
    const [versions, found] = [this.#versions, this.#found];
    const gaps: Gap[] = [];
    for (let at = found.length - 1; at >= 0; at--) {
      const version = found[at] as number;
      if (this.#keysOnly) writeWithoutValue(writer, versions, version, 0);
      else if (!versions.isOnDisk(version)) writeVersion(writer, versions, version);
      else {
        const length = versions.valueLength(version);
        const following = writeWithoutValue(writer, versions, version, length);
        const gap = { following, value: NO_BYTES };
        late.deliverTo(gap, versions, version);
        gaps.push(gap);
      }
      writer.varint(KVS_TAG, 0);
    }
    return gaps;
  }
}

/** Fills `whole` with an encoding and the values in its gaps, of which the last comes first. */
function fill(whole: Uint8Array, encoded: Uint8Array, gaps: readonly Gap[]): Uint8Array {
  whole.set(encoded);
  let [unmoved, at] = [encoded.length, whole.length];
  for (const { following, value } of gaps) {
    const from = encoded.length - following;
    at -= unmoved - from;
    whole.copyWithin(at, from, unmoved);
    at -= value.length;
    whole.set(value, at);
    unmoved = from;
  }
  assert(at === unmoved, "protobuf part: its values don't fill its gaps");
  return whole;
}
