/**
 * Decides whether two snapshots have the same data. Their bytes differ in an idle cluster too: by
 * sessions, terms, log time, the deadlines of leases, and compactions.
 */

import { EMPTY_FRAME, encodeFrame, framesOf } from "@holdfast/kv";
import { decodeChunks, Hash, type SavedRecords, type Scheduled, Timers } from "@holdfast/library";
import { crc32, readPart, statesIn } from "@holdfast/replica";

export interface Content {
  /** Checksums of the machine's state and timers, and of the store's revision, auth and alarms. */
  readonly summary: string;
  readonly compactedRevision: number;
  /** A hash of all versions of keys. A repair changes it, but not the revision. */
  readonly history: number;
  /** No command of the application's machine has ever run. Absent if that isn't known. */
  readonly isUnused?: true;
}

type Chunks = AsyncIterable<Uint8Array>;
type SavedLedger = [
  agreed: { version: number } | undefined,
  timers: Scheduled[],
  offset?: number,
  note?: unknown,
  isUnused?: boolean,
  records?: SavedRecords,
];

export function isSameContent(one: Content, other: Content): boolean {
  const isComparable = one.compactedRevision === other.compactedRevision;
  return one.summary === other.summary && (!isComparable || one.history === other.history);
}

/** Whether the machine is absent or unused, and the store still has its first revision. */
export function isEmptyContent(content: Content): boolean {
  const [, , store = ""] = content.summary.split(",");
  return hasUnusedMachine(content) && store.startsWith("1 ");
}

/** Whether the machine is absent, or has never run a command. */
export function hasUnusedMachine({ summary, isUnused }: Content): boolean {
  return isUnused === true || summary.startsWith(",,");
}

/** Reads the whole payload of a member's snapshot. */
export async function contentOf(payload: Chunks): Promise<Content> {
  const { rest } = await readPart(payload);
  let app = "";
  let ledger: SavedLedger = [undefined, []];
  let store: Content = { summary: "", compactedRevision: 0, history: 0 };
  try {
    for await (const { name, version, chunks } of statesIn(rest)) {
      if (name === "store") store = await storeContent(chunks);
      else if (name === "ledger") ledger = (await decodeChunks(chunks)) as SavedLedger;
      else if (name === "app" && version > 0) app = `${version} ${await checksumOf(chunks)}`;
    }
  } finally {
    await rest.return(undefined);
  }
  const [, , , , isUnused] = ledger;
  const summary = [app, ledgerMark(ledger), store.summary].join();
  return { ...store, summary, ...(isUnused && { isUnused }) };
}

async function checksumOf(chunks: Chunks): Promise<string> {
  let [bytes, crc] = [0, 0];
  for await (const chunk of chunks) [bytes, crc] = [bytes + chunk.length, crc32(chunk, crc)];
  return `${bytes} ${crc}`;
}

/** Empty for a ledger that has only begun, as for none. A record that expires changes nothing. */
function ledgerMark([agreed, timers, , , , records]: SavedLedger): string {
  const version = agreed?.version ?? 0;
  if (version === 0 && timers.length === 0) return "";
  return `${version} ${new Timers(timers).digest}${records ? ` ${records.total}` : ""}`;
}

/** A lease counts through its keys. */
async function storeContent(chunks: Chunks): Promise<Content> {
  let history = 0;
  let first = EMPTY_FRAME;
  for await (const frame of framesOf(chunks, crc32)) {
    if (frame.auth !== undefined) first = frame;
    for (const kv of frame.rows ?? [...frame.state, ...frame.changes]) {
      // Packs have the versions in any order.
      if (kv) history ^= new Hash().number(kv.modRevision).bytes(kv.key).bytes(kv.value).value;
    }
  }
  const { revision, compactedRevision, auth, alarms } = first;
  const summary = `${revision} ${crc32(encodeFrame({ ...EMPTY_FRAME, auth, alarms }))}`;
  return { summary, compactedRevision, history };
}
