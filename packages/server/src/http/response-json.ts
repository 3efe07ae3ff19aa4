/**
 * Builds responses in etcd's JSON form, in parts, so that the text of a large response never exists
 * as a whole.
 */

import type { KeyValue, ResponseHeader } from "@holdfast/kv";
import type { Paced } from "@holdfast/member";

/**
 * Larger keys and values are split into parts of this size. A multiple of 3, so that base64 needs
 * no padding in between.
 */
const PART_BYTES = 24 * 1024;

/** Maximum length of a part: base64 and the JSON around it. */
export const PART_LENGTH_MAX: number = 36 * 1024;

/** Placeholder in a response body for a value whose text is built in parts. */
export class JsonParts {
  readonly parts: Paced<string>;

  constructor(parts: Paced<string>) {
    this.parts = parts;
  }
}

/** Yields the same text as `JSON.stringify`, and a line feed. See `Paced` for the promises. */
export function partsOf(body: object): Generator<string | Promise<void>> {
  return partsOfObject(body, "}\n");
}

/** A value of a response body that has `JsonParts` in it. */
export function objectJson(body: object): JsonParts {
  return new JsonParts(partsOfObject(body, "}"));
}

export function listJson(items: Paced<JsonParts>): JsonParts {
  return new JsonParts(partsOfList(items));
}

/** Zeros are left out. */
export function headerJson({ clusterId, memberId, revision, raftTerm }: ResponseHeader): object {
  return {
    cluster_id: digitsOf(clusterId),
    member_id: digitsOf(memberId),
    revision: digitsOf(revision),
    raft_term: digitsOf(raftTerm),
  };
}

function digitsOf(value: number): string | undefined {
  return value === 0 ? undefined : String(value);
}

export function pairJson(pair: KeyValue): JsonParts {
  return new JsonParts(partsOfPair(pair));
}

export function pairsJson(pairs: Paced<KeyValue>): JsonParts {
  return new JsonParts(partsOfPairs(pairs));
}

/** The fields between two `JsonParts` are one part. */
function* partsOfObject(body: object, end: string): Generator<string | Promise<void>> {
  let text = "{";
  let comma = "";
  for (const name in body) {
    const value: unknown = body[name as keyof object];
    if (value === undefined) continue;
    text += `${comma}"${name}":`;
    comma = ",";
    if (value instanceof JsonParts) {
      yield text;
      yield* value.parts;
      text = "";
    } else text += JSON.stringify(value);
  }
  yield text + end;
}

function* partsOfList(items: Paced<JsonParts>): Generator<string | Promise<void>> {
  let before = "[";
  for (const item of items) {
    if (item instanceof Promise) {
      yield item;
      continue;
    }
    yield before;
    yield* item.parts;
    before = ",";
  }
  yield before === "[" ? "[]" : "]";
}

function* partsOfPairs(pairs: Paced<KeyValue>): Generator<string | Promise<void>> {
  let before = "[";
  for (const pair of pairs) {
    if (pair instanceof Promise) {
      yield pair;
      continue;
    }
    // Most pairs are small. Building each as a single part takes half the time.
    if (pair.key.length + pair.value.length <= PART_BYTES) yield before + textOf(pair);
    else {
      yield before;
      yield* partsOfPair(pair);
    }
    before = ",";
  }
  yield before === "[" ? "[]" : "]";
}

function* partsOfPair(pair: KeyValue): Generator<string> {
  const { key, value } = pair;
  yield '{"key":"';
  for (let at = 0; at < key.length; at += PART_BYTES) yield base64(key, at);
  yield `"${revisionsOf(pair)}`;
  if (value.length > 0) {
    yield ',"value":"';
    for (let at = 0; at < value.length; at += PART_BYTES) yield base64(value, at);
    yield '"';
  }
  yield `${leaseOf(pair)}}`;
}

function textOf(pair: KeyValue): string {
  const value = pair.value.length > 0 ? `,"value":"${base64(pair.value)}"` : "";
  return `{"key":"${base64(pair.key)}"${revisionsOf(pair)}${value}${leaseOf(pair)}}`;
}

function leaseOf({ lease }: KeyValue): string {
  return lease === 0n ? "" : `,"lease":"${lease}"`;
}

/** A deletion in a watch has no other fields. */
function revisionsOf({ createRevision, modRevision, version }: KeyValue): string {
  if (version === 0) return `,"mod_revision":"${modRevision}"`;
  return `,"create_revision":"${createRevision}","mod_revision":"${modRevision}","version":"${version}"`;
}

function base64(bytes: Uint8Array, at = 0): string {
  const length = Math.min(PART_BYTES, bytes.length - at);
  return Buffer.from(bytes.buffer, bytes.byteOffset + at, length).toString("base64");
}
