/** What the calls of `kv` take and give. */

import type { KeyValue } from "@holdfast/kv";
import { shareClasses } from "@holdfast/raft";
import type { Signal } from "@holdfast/replica";
import { textOf } from "../keyspace/keys.ts";
import type { Lease } from "../locks/lease.ts";
import { showAs } from "../show-as.ts";

/** Text is stored in UTF-8. */
export type Text = string | Uint8Array;

/** One key, or all that begin with a prefix. */
export type Keys = Text | { readonly prefix: Text };

/** The fields of a `KeyValue` that an item needs. Programs must not reach the store's own type. */
interface ItemSource {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly modRevision: number;
  readonly createRevision: number;
}

/** A key and its value. */
export class KvItem {
  /** The change that has set this value: each change of the store has a higher number. */
  readonly revision: number;
  /** The number of the change that has created the key. */
  readonly createRevision: number;
  readonly keyBytes: Uint8Array;
  readonly bytes: Uint8Array;

  constructor({ key, value, modRevision, createRevision }: ItemSource) {
    this.keyBytes = key;
    this.bytes = value;
    this.revision = modRevision;
    this.createRevision = createRevision;
  }

  get key(): string {
    return textOf(this.keyBytes);
  }

  /** As text. For other values, see `bytes`. */
  get value(): string {
    return textOf(this.bytes);
  }
}

shareClasses({ KvItem });
showAs(KvItem, "KvItem", (item) => Object.assign({ key: item.key, value: item.value }, item));

const COPIED_BYTES_MAX = 16_384;

/**
 * An item for a value that other watches have too. The program may change `bytes`, so it needs a
 * copy. Hundreds of readers may hold the same large value, so that is copied only on first use.
 */
export function sharedItemOf(kv: KeyValue): KvItem {
  const key = kv.key.slice();
  if (kv.value.length <= COPIED_BYTES_MAX)
    return new KvItem({ ...kv, key, value: kv.value.slice() });
  let copy: Uint8Array | undefined;
  return Object.defineProperties(new KvItem({ ...kv, key }), {
    bytes: { get: () => (copy ??= kv.value.slice()) },
    value: { get: () => textOf(copy ?? kv.value) },
  });
}

/** A key that was put or deleted, from `kv.watch`. */
export interface KvChange {
  /** The key as text. Bytes that aren't UTF-8 become U+FFFD, so two keys may have one text. */
  readonly key: string;
  /** The exact key. It isn't enumerable, so printing, spreading and `deepEqual` leave it out. */
  readonly keyBytes: Uint8Array;
  /** See `KvItem`. */
  readonly revision: number;
  /** Undefined if the key was deleted. */
  readonly item: KvItem | undefined;
}

/** True if the key has this value, or was last changed in this revision; 0: it doesn't exist. */
export type KvCondition = { readonly key: Text } & (
  | { readonly value: Text }
  | { readonly revision: number }
);

/** Part of a transaction. */
export type KvOperation =
  | ({ readonly put: Text; readonly value: Text } & KvPutOptions)
  | { readonly delete: Keys }
  | { readonly list: Keys };

/** Options of `kv.put`, also for a `put` in a transaction. */
export interface KvPutOptions {
  /** Deletes the key when this lease ends. */
  readonly lease?: Lease | undefined;
  /**
   * Deletes the key after this time, in ms, even if this process has ended. Never earlier, and in a
   * healthy cluster at most 500 ms or 2 % later. At most 10 years. Not together with `lease`.
   */
  readonly ttlMs?: number | undefined;
}

/** What `kv.txn` takes. */
export interface KvTransaction {
  /** Default: no conditions. */
  readonly if?: readonly KvCondition[] | undefined;
  /** Carried out together if all conditions are true. */
  readonly do?: readonly KvOperation[] | undefined;
  /** Carried out together otherwise. */
  readonly else?: readonly KvOperation[] | undefined;
}

/** What `kv.txn` resolves with. */
export interface KvOutcome {
  /** Whether all conditions were true. */
  readonly succeeded: boolean;
  /** One for each operation: the items of a `list`, and none for others. */
  readonly items: readonly (readonly KvItem[])[];
  /** The newest change afterwards. After a `list`, `watch` from the next one to miss nothing. */
  readonly revision: number;
}

/** The limits of a call of `kv` or of a map. */
export interface KvCallOptions {
  /** For the whole call, in ms. Default: 5000; up to a minute on a member that is starting. */
  readonly timeoutMs?: number | undefined;
  /** Ends the wait. A write that was sent already rejects with `Unknown`. */
  readonly signal?: Signal | undefined;
}
