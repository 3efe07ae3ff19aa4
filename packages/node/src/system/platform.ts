/** What locks, leaders and jobs need of Node. */

import { randomBytes } from "node:crypto";
import { tracingChannel } from "node:diagnostics_channel";
import { setMaxListeners } from "node:events";
import { hostname } from "node:os";
import { CallMemory, type HandlePlatform, type LeaseOwner, WorkMemory } from "@holdfast/library";
import { systemClock } from "./clock.ts";
import { contexts } from "./contexts.ts";
import { oldSpaceBytes, usableBytes } from "./memory.ts";

/** They share one listener, because Node warns of more than ten. */
const exitHooks = new Set<() => void>();

/** What Node and a member need without any load. */
const BASE_BYTES = 256e6;
const CALL_BYTES_MIN = 32 << 20;
/** What the objects of a call take of the heap, and of the memory together with their garbage. */
const CALL_HEAP_BYTES = 8000;
const CALL_MEMORY_BYTES = 12_000;

/** All handles of this process count together. */
let bounds: Required<Pick<HandlePlatform, "callMemory" | "workMemory">> | undefined;

export function systemPlatform(): HandlePlatform & LeaseOwner {
  const memoryBytes = usableBytes();
  bounds ??= boundsFor(memoryBytes);
  return {
    clock: systemClock(),
    date: () => Date.now(),
    createController,
    drawLeaseId,
    firstLeaseId: drawLeaseId(),
    holder: `${hostname()} ${process.pid}`,
    listBytesMax: listBytesFor(memoryBytes),
    ...bounds,
    tracingChannel,
    contexts,
    atExit,
  };
}

/** Node and a member need about 256 MB, and up to half of the rest for keys, cache and log. */
function listBytesFor(memoryBytes: number): number {
  return Math.max(memoryBytes / 4, (memoryBytes - BASE_BYTES) / 2);
}

function boundsFor(memoryBytes: number): NonNullable<typeof bounds> {
  const spareBytes = memoryBytes - BASE_BYTES;
  const [heapBytes, objectBytes] = [oldSpaceBytes(), Math.max(spareBytes, memoryBytes / 2)];
  const isHeapFirst = heapBytes <= (3 / 4) * memoryBytes;
  const callsMax = isHeapFirst ? heapBytes / CALL_HEAP_BYTES : objectBytes / CALL_MEMORY_BYTES;
  return {
    callMemory: new CallMemory(Math.max(spareBytes / 4, CALL_BYTES_MIN), Math.floor(callsMax)),
    workMemory: isHeapFirst
      ? new WorkMemory("heap", heapBytes)
      : new WorkMemory("memory", objectBytes),
  };
}

function atExit(run: () => void): { cancel(): void } {
  if (exitHooks.size === 0) process.on("exit", runExitHooks);
  exitHooks.add(run);
  return {
    cancel() {
      if (exitHooks.delete(run) && exitHooks.size === 0) process.off("exit", runExitHooks);
    },
  };
}

function runExitHooks(): void {
  for (const run of exitHooks) run();
}

function drawLeaseId(): bigint {
  return randomBytes(8).readBigUInt64LE() >> 1n || 1n;
}

function createController(): AbortController {
  const controller = new AbortController();
  // Otherwise Node warns of a leak when more than ten calls wait for the same lease or cluster.
  setMaxListeners(0, controller.signal);
  return controller;
}
