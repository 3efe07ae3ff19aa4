/** Translates the commands and snapshots of a server of release fc882c7 into those of the store. */

import type { Command, KeyValue } from "@holdfast/kv";
import { CONVERTED, compactedAt, encodeCommand, encodeFrame, withCaller } from "@holdfast/kv";
import {
  ByteReader,
  ByteWriter,
  type CombinedMachine,
  combineMachines,
  MachineVersionError,
  type Translator,
} from "@holdfast/replica";

const PUT = 1;
const DELETE_RANGE = 2;
const BARRIER = 3;
const MAGIC = "HFKV\x01";
const FRAME_BYTES = 1 << 16;

const COMMANDS = storeAlone(() => []);

/** Both methods throw `MachineVersionError` for what a server can't have written. */
export const SERVER_DATA: Translator = {
  command: (bytes) => {
    const command = oldCommand(bytes);
    return command && COMMANDS.command("store", withCaller(encodeCommand(command), CONVERTED));
  },
  async *snapshot(chunks) {
    // The old server had all of it in memory, too.
    const whole = new ByteWriter(FRAME_BYTES);
    for await (const chunk of chunks) whole.raw(chunk);
    yield* storeAlone(() => framesOf(new ByteReader(whole.view()))).snapshot(() => {});
  },
};

/** Gives commands and snapshots the form that they have on the log of a server. */
function storeAlone(snapshot: () => Iterable<Uint8Array>): CombinedMachine<"store", void> {
  return combineMachines({ store: { version: 1, snapshot, apply() {}, restore() {} } });
}

function oldCommand(bytes: Uint8Array): Command | undefined {
  const reader = new ByteReader(bytes);
  const kind = reader.byte();
  if (kind === BARRIER && reader.isDone) return undefined;
  const key = reader.span();
  if (!reader.ok || key.length === 0 || (kind !== PUT && kind !== DELETE_RANGE)) refuse();
  const rest = bytes.subarray(reader.offset);
  return kind === PUT
    ? { kind: "put", key, value: rest }
    : { kind: "delete-range", key, rangeEnd: rest };
}

function* framesOf(reader: ByteReader): Generator<Uint8Array> {
  if (reader.ascii(MAGIC.length) !== MAGIC) refuse();
  const revision = reader.count();
  const frame = {
    revision,
    compactedRevision: compactedAt(revision),
    timeMs: 0,
    auth: undefined,
    alarms: [],
    gaps: [],
    leases: [],
    isLast: false,
  };
  const changes: KeyValue[] = [];
  let state: KeyValue[] = [];
  let frameAt = reader.offset;
  for (let left = reader.count(); left > 0 && reader.ok; left--) {
    const kv = oldPair(reader);
    (kv.modRevision === revision ? changes : state).push(kv);
    if (reader.offset - frameAt < FRAME_BYTES) continue;
    yield encodeFrame({ ...frame, state, changes: [] });
    [state, frameAt] = [[], reader.offset];
  }
  if (!reader.isDone) refuse();
  yield encodeFrame({ ...frame, state, changes, isLast: true });
}

function oldPair(reader: ByteReader): KeyValue {
  const [createRevision, modRevision, version] = [reader.count(), reader.count(), reader.count()];
  const [keyBytes, valueBytes] = [reader.count(), reader.count()];
  const [key, value] = [reader.raw(keyBytes), reader.raw(valueBytes)];
  return { key, value, createRevision, modRevision, version, lease: 0n };
}

function refuse(): never {
  const error = new MachineVersionError("");
  // Its usual remedy, empty directories, would be bad advice.
  error.message =
    "This directory was written by a program of Holdfast 0.1 with a machine of its own: " +
    "open it with openNode and that machine";
  throw error;
}
