/** The schema of stored plans. Rules about several fields are in plan-rules.ts. */

import { FAULTS } from "../faults/faults.ts";
import { driftPpm } from "../faults/process.ts";
import { weather } from "../faults/weather.ts";
import { nodeId } from "../faults/words.ts";
import {
  amount,
  anyText,
  byKind,
  type Check,
  type Fields,
  flag,
  key,
  listOf,
  oneOf,
  optional,
  recordOf,
  shape,
  whole,
} from "./fields.ts";
import { PLAN_VERSION } from "./plan.ts";
import type { Knobs, LastingFault } from "./settings.ts";

const ms = amount(0);
const perMille = whole(0, 1000);
const count = whole(1);

/** Types only. The core checks the ranges: see plan-rules.ts. */
const KNOBS: Readonly<Record<keyof Knobs, Check>> = {
  electionTimeoutMs: count,
  electionTimeoutMaxMs: count,
  heartbeatMs: count,
  preVote: flag,
  checkQuorum: flag,
  noop: flag,
  messageBytesMax: count,
  windowMessages: count,
  windowBytes: count,
  retransmitMs: count,
  coalesceMs: whole(0),
  commitIndexDelayMs: whole(0),
  commandBytesMax: count,
  uncommittedBytesMax: count,
  trailingEntries: whole(0),
  trailingBytes: whole(0),
  snapshotBytesPerSecond: whole(0),
  applyAfterSync: flag,
  segmentBytes: count,
  preallocate: flag,
  snapshotChunkBytes: count,
  snapshotEveryEntries: whole(0),
  snapshotEveryBytes: whole(0),
  snapshotsKept: count,
  logMemoryBytes: count,
  scrubEveryMs: whole(0),
  applySliceMs: amount(0.001),
  proposalsMax: count,
};
const knobs = shape(each(KNOBS, optional));

const LASTING: readonly LastingFault[] = [
  "down",
  "cut",
  "deaf",
  "mute",
  "paused",
  "hung-disk",
  "dead-disk",
];

const faults = each(FAULTS, ({ fields }): Fields => ({ id: whole(1), at: ms, ...fields }));

export const PLAN_SHAPE: Check = shape({
  format: oneOf(["holdfast-plan"]),
  version: oneOf([PLAN_VERSION]),
  seed: anyText,
  recipe: optional(anyText),
  nodes: count,
  ids: optional(listOf(nodeId)),
  founds: optional(flag),
  safetyMs: ms,
  knobs,
  nodeKnobs: recordOf(key(nodeId), knobs),
  weather,
  carrying: optional(oneOf(["raw", "connections"])),
  shuffled: optional(flag),
  supervisorMs: optional(amount(1)),
  slowApplyMs: optional(amount(1)),
  machine: optional(oneOf(["frozen", "durable"])),
  disks: shape({
    syncMs: ms,
    syncJitterMs: ms,
    otherMs: optional(ms),
    afterFailedSync: oneOf(["keeps", "reverts"]),
    isSized: optional(flag),
  }),
  clocks: listOf(shape({ offsetMs: ms, driftPpm })),
  maybe: recordOf(anyText, perMille),
  load: shape({
    clients: whole(0),
    keys: count,
    thinkMs: ms,
    timeoutMs: amount(1),
    reads: perMille,
    readIndex: optional(perMille),
    valueBytes: whole(0),
    // Earlier releases had several models of clients. It makes no difference now.
    model: optional(anyText),
  }),
  faults: listOf(byKind(faults)),
  healing: shape({
    core: listOf(nodeId),
    others: recordOf(key(nodeId), oneOf(LASTING)),
    calmTimeouts: whole(0),
    underLoad: optional(flag),
  }),
});

function each<T, R>(record: Readonly<Record<string, T>>, make: (value: T) => R): Record<string, R> {
  return Object.fromEntries(Object.entries(record).map(([name, value]) => [name, make(value)]));
}
