/**
 * The process that `store.ts` measures: how long a restart takes. Restores a store from a snapshot
 * and a bare `Map` from a plain list of its keys and values, and then applies the same commands to
 * both.
 */

import process from "node:process";
import { setImmediate as turn } from "node:timers/promises";
import { StoreMachine } from "@holdfast/kv";
import { decodeCommand, encodeCommand } from "@holdfast/kv/internal";
import { processorMs } from "../harness/processor-time.ts";
import { makeKeys, VALUE } from "./store-data.ts";

/** Commands after the snapshot. */
const COMMANDS = 200_000;
const CHUNK_BYTES = 1 << 16;
const HEADER_BYTES = 8;

const [name, keys] = process.argv.slice(2);
const count = Number(keys);
const keyAt = makeKeys(count);

/** Snapshots come in chunks that have nothing to do with their content. */
async function* cut(chunks: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  for (const chunk of chunks) {
    for (let at = 0; at < chunk.length; at += CHUNK_BYTES) {
      yield chunk.subarray(at, at + CHUNK_BYTES);
    }
  }
}

async function takeSnapshot(): Promise<readonly Uint8Array[]> {
  const { store } = new StoreMachine({ hashSeed: 1, pause: () => turn() });
  for (let at = 0; at < count; at++) store.apply({ kind: "put", key: keyAt(at), value: VALUE }, 0);
  // Most keys are older than the history that a snapshot contains.
  store.apply({ kind: "compact", revision: store.revision - count / 10 }, 0);
  return [...store.snapshot()];
}

/** Lengths of key and value, then both, for each key. */
function plainList(): readonly Uint8Array[] {
  const itemBytes = HEADER_BYTES + keyAt(0).length + VALUE.length;
  const perChunk = Math.floor(CHUNK_BYTES / itemBytes);
  const chunks: Uint8Array[] = [];
  for (let from = 0; from < count; from += perChunk) {
    const chunk = Buffer.alloc(Math.min(perChunk, count - from) * itemBytes);
    for (let at = 0; at * itemBytes < chunk.length; at++) {
      const key = keyAt(from + at);
      const start = chunk.writeUInt32LE(key.length, at * itemBytes);
      chunk.writeUInt32LE(VALUE.length, start);
      chunk.set(key, start + 4);
      chunk.set(VALUE, start + 4 + key.length);
    }
    chunks.push(chunk);
  }
  return chunks;
}

function restoreMap(chunks: readonly Uint8Array[]): Map<string, Uint8Array> {
  const map = new Map<string, Uint8Array>();
  for (const chunk of chunks as readonly Buffer[]) {
    for (let at = 0; at < chunk.length; ) {
      const valueAt = at + HEADER_BYTES + chunk.readUInt32LE(at);
      const end = valueAt + chunk.readUInt32LE(at + 4);
      map.set(
        chunk.toString("latin1", at + HEADER_BYTES, valueAt),
        new Uint8Array(chunk.subarray(valueAt, end)),
      );
      at = end;
    }
  }
  return map;
}

async function timed<T>(work: () => T | Promise<T>): Promise<[result: T, ms: number]> {
  const startedMs = processorMs();
  const result = await work();
  return [result, processorMs() - startedMs];
}

const log = Array.from({ length: COMMANDS }, (_, at) =>
  encodeCommand({ kind: "put", key: keyAt((at * 31) % count), value: VALUE }),
);

async function measureMap(): Promise<Readonly<Record<string, number>>> {
  const list = plainList();
  const [map, restoreMs] = await timed(() => restoreMap(list));
  const [, logMs] = await timed(() => {
    for (const command of log) {
      const put = decodeCommand(command);
      if (put?.kind !== "put") throw new Error("The log has other commands, too");
      map.set(Buffer.from(put.key).toString("latin1"), put.value?.slice() ?? VALUE);
    }
  });
  return { restoreMs, logMs };
}

async function measureStore(): Promise<Readonly<Record<string, number>>> {
  const snapshot = await takeSnapshot();
  const machine = new StoreMachine({ hashSeed: 1, pause: () => turn() });
  const [, restoreMs] = await timed(() => machine.restore(cut(snapshot)));
  const [, logMs] = await timed(() => {
    for (const command of log) void machine.apply(command, { time: 0 });
  });
  return { restoreMs, logMs };
}

process.send?.(await (name === "map" ? measureMap() : measureStore()));
process.disconnect?.();
