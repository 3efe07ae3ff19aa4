/** Builds a store's content from a snapshot. */

import { Auth } from "../auth/auth.ts";
import { evict, hasMuchToEvict, loadCurrent } from "../cache/eviction.ts";
import { damaged } from "../packs/pack-block.ts";
import type { PackFile, PackReading, PackSource } from "../packs/pack-files.ts";
import { PackLayout } from "../packs/pack-layout.ts";
import { finish } from "../packs/write-checkpoint.ts";
import type { KeySpace } from "../storage/key-space.ts";
import { Alarms } from "../store/alarms.ts";
import { Leases } from "../store/leases.ts";
import { framesOf, type ReadFrame } from "./read-frames.ts";
import { type Frame, lengthBytesOf } from "./snapshot-frame.ts";

export interface Restored {
  readonly keys: KeySpace;
  readonly leases: Leases;
  readonly auth: Auth;
  readonly alarms: Alarms;
  readonly revision: number;
  readonly timeMs: number;
}

/** Fills `keys`, which must be empty. Throws if the chunks are not a whole snapshot. */
export async function readSnapshot(
  chunks: AsyncIterable<Uint8Array>,
  keys: KeySpace,
  packs?: PackReading,
): Promise<Restored> {
  const source = keys.cache?.source?.areSkipped === true ? keys.cache.source : undefined;
  const frames = framesOf(chunks, packs?.crc32, source);
  const leases = new Leases();
  const pause = async (): Promise<void> => await packs?.pause();
  let auth = new Auth();
  let alarms = new Alarms();
  let last: Frame | undefined;
  for await (const frame of frames) {
    if (frame.auth !== undefined) {
      auth = new Auth(frame.auth);
      alarms = new Alarms(frame.alarms);
      keys.gaps = frame.gaps;
    }
    addLists(frame, { keys, leases });
    if (frame.pack !== undefined) {
      const { id, length, crc } = frame.pack;
      const file = { id, length, crc };
      await finish(keys.beginCounting(), pause);
      keys.expectUnordered(frame.pack.rows);
      const bytes = addRows(file, frames, { keys, leases });
      await (source ? readRows(file, bytes, source) : adoptPack(file, bytes, keys, pause));
    }
    last = frame;
  }
  if (last?.isLast !== true) throw new Error("The snapshot of the store ends too early");
  if (!keys.isOrdered) await finish(keys.order(last.revision), pause);
  if (source !== undefined) await loadCurrent(keys, keys.cache?.options.bytesMax ?? 0);
  keys.compactedTo = last.compactedRevision;
  keys.release(keys.compactedTo);
  return { keys, leases, auth, alarms, revision: last.revision, timeMs: last.timeMs };
}

type Target = Pick<Restored, "keys" | "leases">;

function addLists(frame: Frame, { keys, leases }: Target): void {
  for (const lease of frame.leases) leases.restore(lease);
  for (const kv of frame.state) leases.attach(kv.lease, keys.restore(kv, false));
  for (const kv of frame.changes) leases.attach(kv.lease, keys.restore(kv, true));
}

/** The pack must stay from now on, although a newer snapshot may replace this one (cache-2). */
async function readRows(
  file: PackFile,
  rows: AsyncIterable<unknown>,
  source: PackSource,
): Promise<void> {
  if (!source.has(file)) throw damaged();
  const release = source.keep(file);
  try {
    for await (const _none of rows);
  } finally {
    release();
  }
}

/**
 * A pack inside of an image gets a file here as it passes, so that its values can leave memory at
 * once, and no checkpoint writes them again.
 */
async function adoptPack(
  file: PackFile,
  bytes: AsyncGenerator<Uint8Array, void>,
  keys: KeySpace,
  pause: () => Promise<void>,
): Promise<void> {
  const source = keys.cache?.source;
  await source?.adopt(file, bytes);
  // A full disk leaves the rest unread.
  for await (const _chunk of bytes);
  if (source === undefined || !hasMuchToEvict(keys)) return;
  const revision = keys.layout?.packs.at(-1)?.lastRevision ?? 0;
  await finish(evict(keys, { revision, isSound: (one) => source.has(one) }), pause);
}

/** Adds the rows of the pack that `frames` has next. Yields its bytes, unless they are skipped. */
async function* addRows(
  file: PackFile,
  frames: AsyncIterator<ReadFrame>,
  target: Target,
): AsyncGenerator<Uint8Array, void> {
  const { keys } = target;
  // A store that knows the packs of its versions need not write them again.
  keys.layout ??= new PackLayout(keys.versions);
  const { layout } = keys;
  for (let isAtEnd = false; !isAtEnd; ) {
    const next = await frames.next();
    if (next.done === true) throw new Error("The snapshot of the store ends too early");
    const { rows, block, endedPack, compactedRevision } = next.value;
    if (rows === undefined) throw damaged();
    addBlock(rows, compactedRevision, block === undefined ? file : undefined, target);
    isAtEnd = endedPack !== undefined;
    if (block !== undefined) yield* [lengthBytesOf(block.length), block];
  }
  layout.seal(file);
}

/** With `file`, the large values stay in that pack. */
function addBlock(
  rows: NonNullable<ReadFrame["rows"]>,
  compactedRevision: number,
  file: PackFile | undefined,
  { keys, leases }: Target,
): void {
  for (const kv of rows) {
    if (kv === undefined) {
      keys.layout?.skip();
      continue;
    }
    const { valueAt: at, valueCrc: crc } = kv;
    const address = file && at > 0 ? { file, at, length: kv.value.length, crc } : undefined;
    const isChange = kv.modRevision >= compactedRevision;
    leases.attach(kv.lease, keys.restore(kv, isChange, address));
    keys.layout?.noteValue(kv);
  }
}
