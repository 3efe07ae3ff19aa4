/** Estimates how long a server needs, at most, to catch up with the leader. */

import type { Index, Raft } from "@holdfast/raft";
import { entryBytes } from "@holdfast/raft";
import { packIdOf, snapshotIndexOf } from "@holdfast/replica";
import type { DurableLog } from "../checks/durable-log.ts";
import type { Server } from "./server.ts";
import type { World } from "./world.ts";

/** Default of `snapshotChunkBytes`. */
const CHUNK_BYTES = 256 << 10;

/**
 * Longest time, in ms, to send `server` what its disk lacks. If the leader is outside the core, any
 * node of the core may replace it, so the slowest sender counts.
 */
export function backlogMs(world: World, server: Server, core: readonly Server[]): number {
  const leaders = core.filter(({ raft }) => raft?.role.kind === "leader");
  const senders = leaders.length > 0 ? leaders : core;
  return Math.max(0, ...senders.map((sender) => transferMs(world, sender, server)));
}

function transferMs(world: World, from: Server, to: Server): number {
  const { raft } = from;
  if (raft === undefined || from === to) return 0;
  const { log, role } = raft;
  // A transfer goes on with its snapshot, even if the leader has taken newer ones since.
  const peer = role.kind === "leader" ? role.peers.find(({ id }) => id === to.nodeId) : undefined;
  const snapshot = peer?.outgoing?.meta ?? raft.snapshot;
  const shared = sharedUpTo(log, to.durable);
  const isCompacted = shared < log.startIndex;
  const chunks = isCompacted ? chunksOf(from, to, snapshot?.index) : 0;
  const first = 1 + Math.max(log.startIndex, isCompacted ? (snapshot?.index ?? 0) : shared);
  // If packets may be reordered, only the first message of a window is certain to be accepted. The
  // others may be refused and sent again (seed 365).
  const messagesMax = world.plan.carrying === "connections" ? raft.config.windowMessages : 1;
  return (chunks + windowsFrom(raft, from, first, messagesMax)) * roundTripMs(world, raft);
}

/** Last index up to which both logs are equal. Snapshots only hold committed entries. */
function sharedUpTo(log: Raft["log"], durable: DurableLog): Index {
  let at = Math.min(log.lastIndex, durable.lastIndex);
  while (at >= log.startIndex && durable.entryAt(at)?.term !== log.termAt(at)) at--;
  return Math.max(at, durable.snapshotIndex);
}

/** At worst one chunk arrives per round trip. The receiver reads them back in its own size. */
function chunksOf(from: Server, to: Server, index: Index | undefined): number {
  const name = from.disk.names().find((one) => snapshotIndexOf(one) === index);
  const fileBytes = name === undefined ? 0 : from.disk.bytesOf(name).length;
  const newestBytes = from.life?.replica?.status().snapshotBytes ?? 0;
  const bytes = Math.max(fileBytes, newestBytes) || replacementBytes(from);
  const chunks = [from, to].map(({ knobs }) => knobs.snapshotChunkBytes ?? CHUNK_BYTES);
  return Math.ceil(bytes / Math.min(...chunks));
}

/** If all its snapshots are damaged, a server takes another of about their size, and sends that. */
function replacementBytes({ disk }: Server): number {
  const sizesOf = (numberOf: (name: string) => number | undefined): readonly number[] =>
    disk.names().flatMap((name) => (numberOf(name) === undefined ? [] : disk.bytesOf(name).length));
  const packBytes = sizesOf(packIdOf).reduce((sum, bytes) => sum + bytes, 0);
  return packBytes + Math.max(0, ...sizesOf(snapshotIndexOf));
}

/** Number of full windows that this leader needs for all entries from `first` on. */
function windowsFrom(raft: Raft, server: Server, first: Index, messagesMax: number): number {
  const { log, config } = raft;
  const bytesAt = (index: Index): number => entryBytesOn(server, log, index);
  let windows = 0;
  let messages = messagesMax;
  let bytes = 0;
  for (let at = first; at <= log.lastIndex; messages++) {
    if (messages >= messagesMax || bytes >= config.windowBytes) {
      windows++;
      messages = 0;
      bytes = 0;
    }
    let message = bytesAt(at++);
    while (at <= log.lastIndex && message + bytesAt(at) <= config.messageBytesMax) {
      message += bytesAt(at++);
    }
    bytes += message;
  }
  return windows;
}

/**
 * A round trip plus at most the start of a segment, two syncs and five other disk operations. Of
 * several messages, the first is written alone and the others together.
 */
function roundTripMs(world: World, { config }: Raft): number {
  const { syncMs, syncJitterMs, otherMs = 0 } = world.plan.disks;
  const { delayMs, jitterMs } = world.network.weather;
  const batches = Math.min(2, config.windowMessages);
  const batchMs = 2 * (syncMs + syncJitterMs) + 5 * otherMs;
  return 2 * (delayMs + jitterMs) + config.coalesceMs + batches * batchMs;
}

/** The size of an entry of the log, whether it is in memory or only on the server's disk. */
export function entryBytesOn({ durable, disk }: Server, log: Raft["log"], index: Index): number {
  if (index > log.unloadedTo) return entryBytes(log.at(index));
  const stored = durable.entryAt(index);
  // A full disk gives up entries that a snapshot covers, and the core learns that later (space-7).
  if (stored === undefined && disk.failures > 0 && index <= durable.snapshotIndex) return 0;
  return entryBytes(stored ?? log.at(index));
}
