/**
 * Writes a snapshot. Commands may be applied meanwhile: the history has the state as it was. Each
 * chunk takes about a millisecond.
 */

import type { AuthState } from "../auth/auth.ts";
import { arrivalOf, LateValues } from "../cache/late-values.ts";
import { ProtoWriter } from "../protobuf/proto-writer.ts";
import type { Alarm } from "../request.ts";
import type { KeyValue } from "../response.ts";
import type { KeySpace } from "../storage/key-space.ts";
import type { LeaseTerm } from "../store/leases.ts";
import { keyValueOf } from "../store/read-range.ts";
import { EMPTY_FRAME, encodeFrame, encodeVersions, type Frame } from "./snapshot-frame.ts";
import { visitHistory } from "./visit-history.ts";

const LEASES_PER_FRAME = 512;
/** A frame ends with the value that exceeds this. */
const FRAME_BYTES = 1 << 16;

/** What a snapshot has besides the keys. */
export interface Content {
  readonly revision: number;
  readonly timeMs: number;
  readonly leases: readonly LeaseTerm[];
  readonly auth: AuthState;
  readonly alarms: readonly Alarm[];
}

/** What all frames of a snapshot have. */
export function emptyFrameOf({ compactedTo }: KeySpace, { revision, timeMs }: Content): Frame {
  return { ...EMPTY_FRAME, revision, timeMs, compactedRevision: compactedTo };
}

/** The frames before the keys. */
export function* firstFrames(keys: KeySpace, content: Content): Generator<Uint8Array, void> {
  const { leases, auth, alarms } = content;
  const empty = emptyFrameOf(keys, content);
  yield encodeFrame({ ...empty, auth, alarms, gaps: keys.gaps });
  for (let at = 0; at < leases.length; at += LEASES_PER_FRAME) {
    yield encodeFrame({ ...empty, leases: leases.slice(at, at + LEASES_PER_FRAME) });
  }
}

/** A chunk is valid only until the next one is read. Values that it yields must be loaded. */
export function* writeSnapshot(
  keys: KeySpace,
  content: Content,
): Generator<Uint8Array | LateValues, void> {
  const { versions, compactedTo } = keys;
  const { revision } = content;
  const empty = emptyFrameOf(keys, content);
  const release = keys.hold();
  try {
    yield* firstFrames(keys, content);
    let [state, changes]: [number[], number[]] = [[], []];
    let bytes = 0;
    const scratch = new ProtoWriter();
    const add = (version: number, isChange: boolean): boolean => {
      const { keyLength, valueLength } = versions.place(version);
      (isChange ? changes : state).push(version);
      bytes += keyLength + valueLength;
      return bytes < FRAME_BYTES;
    };
    for (const _ of visitHistory(keys, { from: compactedTo, to: revision }, add)) {
      const isOnDisk = (version: number): boolean => versions.isOnDisk(version);
      if (state.some(isOnDisk) || changes.some(isOnDisk)) {
        const late = new LateValues(keys);
        const copy = (version: number): KeyValue => keyValueOf(versions, version, false, late);
        const frame = { ...empty, state: state.map(copy), changes: changes.map(copy) };
        yield* arrivalOf(late);
        yield encodeFrame(frame);
      } else yield encodeVersions(scratch, empty, { versions, state, changes });
      [state, changes, bytes] = [[], [], 0];
    }
    yield encodeFrame({ ...empty, isLast: true });
  } finally {
    release();
  }
}
