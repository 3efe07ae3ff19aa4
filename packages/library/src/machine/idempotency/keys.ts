/** Idempotency keys: what a caller passes, and what the log has of it (application-33). */

import { ConfigError } from "@holdfast/raft";
import { concatBytes } from "@holdfast/replica";
import { Refused } from "../../errors.ts";
import { checkNames, shown } from "../../known-options.ts";
import type { KeyTerms } from "../../port.ts";
import { encodeUpTo, encodeValue } from "../../values/value-codec.ts";
import { INPUT } from "../call-bytes.ts";
import type { KeyedHash } from "../random.ts";

/** Makes a command take effect once, however often it is called. */
export interface Idempotency {
  /**
   * Names the request, with 1 to 255 characters. With undefined, the call is an ordinary one. With
   * any other value it is refused, with the status 400.
   */
  readonly key: string | readonly string[] | undefined;
  /** Keeps the keys of one customer apart from those of others. Default: none. */
  readonly scope?: string | number | undefined;
  /** How long a repeated call gets the first one's answer, in ms of `at.time`. */
  readonly rememberMs: number;
}

/** The key and the input are each kept as this much of their hash. */
export const HASH_BYTES = 16;

const KEY_LENGTH_MAX = 255;
const SCOPE_LENGTH_MAX = 1024;
/** A hundred years. */
const REMEMBER_MS_MAX = 3_155_760_000_000;
/** An input that would be larger without its shared objects is hashed with them. */
const TREE_BYTES_MAX = 4 << 20;
const SORTED = { ...INPUT, isSorted: true };
const SORTED_TREE = { ...SORTED, isTree: true };

/**
 * An idempotency key or its scope isn't a short text, so the call hasn't run. This is a `Refused`
 * with the status 400. Correct the request.
 */
class InvalidKey extends Refused {
  override readonly code = "INVALID_IDEMPOTENCY_KEY";
  override readonly statusCode = 400;
}

/**
 * Returns a copy, as the program may change its object before the call. Throws `ConfigError` for
 * what the program has got wrong, whatever its request says.
 */
export function checkedIdempotency(given: Idempotency): Idempotency {
  if (typeof given !== "object" || given === null)
    throw new ConfigError("idempotency", `must be { key, rememberMs }, got ${shown(given)}`);
  checkNames(given, ["key", "scope", "rememberMs"]);
  const { key, scope, rememberMs } = given;
  const isOrdinary = key === undefined && rememberMs === undefined;
  if (isOrdinary || isRememberMs(rememberMs)) return { key, scope, rememberMs };
  const rule = "must say how long a call may be repeated, from 1 ms to 100 years";
  throw new ConfigError("idempotency.rememberMs", `${rule}, got ${shown(rememberMs)}`);
}

/** Undefined for an ordinary call. Throws `Refused`, because these two come from a request. */
export function termsOf({ key, scope = "", rememberMs }: Idempotency): KeyTerms | undefined {
  if (key === undefined) return undefined;
  const terms = { key, scope: Number.isFinite(scope) ? String(scope) : scope, rememberMs };
  if (areTerms(terms)) return terms;
  const message = isKey(key)
    ? `The scope of an idempotency key must be a number, or text of at most ${SCOPE_LENGTH_MAX} characters`
    : `An idempotency key must be text of 1 to ${KEY_LENGTH_MAX} characters`;
  throw new InvalidKey(message);
}

/** Whether these values may be used, for example those in a client's packet. */
export function areTerms(terms: Readonly<Record<keyof KeyTerms, unknown>>): terms is KeyTerms {
  const { key, scope, rememberMs } = terms;
  const isScope = typeof scope === "string" && scope.length <= SCOPE_LENGTH_MAX;
  return isKey(key) && isScope && isRememberMs(rememberMs);
}

/**
 * Hashes keys and inputs with the cluster's seed. So callers can't choose keys that collide in the
 * table of the records.
 */
export class KeyHashes {
  readonly #hash: KeyedHash;
  readonly #seed: string;

  constructor(hash: KeyedHash, seed: string) {
    this.#hash = hash;
    this.#seed = seed;
  }

  /** Identifies the record of a key. */
  idOf(name: string, { scope, key }: KeyTerms): Uint8Array {
    return this.#of(JSON.stringify([name, scope, key]));
  }

  /** The id, followed by the hash of the input. Throws `ValueError` if that can't be sent. */
  of(name: string, terms: KeyTerms, input: unknown): Uint8Array {
    const bytes = encodeUpTo(TREE_BYTES_MAX, [input], SORTED_TREE) ?? encodeValue([input], SORTED);
    return concatBytes([this.idOf(name, terms), this.#of(bytes)]);
  }

  #of(data: string | Uint8Array): Uint8Array {
    return this.#hash(this.#seed, data).subarray(0, HASH_BYTES);
  }
}

function isKey(key: unknown): boolean {
  return typeof key === "string" && key.length > 0 && key.length <= KEY_LENGTH_MAX;
}

function isRememberMs(ms: unknown): boolean {
  return typeof ms === "number" && ms >= 1 && ms <= REMEMBER_MS_MAX;
}
