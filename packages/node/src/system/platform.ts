/** What locks, leaders and jobs need of Node. */

import { randomBytes } from "node:crypto";
import { tracingChannel } from "node:diagnostics_channel";
import { setMaxListeners } from "node:events";
import { hostname } from "node:os";
import { CallMemory, type HandlePlatform, type LeaseOwner, WorkMemory } from "@holdfast/cluster";
import { systemClock } from "./clock.ts";
import { contexts } from "./contexts.ts";
import { oldSpaceBytes, usableBytes } from "./memory.ts";

/** They share one listener, because Node warns of more than ten. */
const exitHooks = new Set<() => void>();

/** What Node and a member need without any load. */
const BASE_BYTES = 256e6;
const CALL_BYTES_MIN = 32 << 20;
/** The objects of a call that waits, with the garbage that V8 lets accumulate beside them. */
const CALL_OBJECT_BYTES = 12_000;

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
  // Inputs are outside of the heap, but the objects of calls and locks must fit its limit too.
  const objectBytes = Math.min(Math.max(spareBytes, memoryBytes / 2), oldSpaceBytes());
  const callsMax = Math.floor(objectBytes / CALL_OBJECT_BYTES);
  return {
    callMemory: new CallMemory(Math.max(spareBytes / 4, CALL_BYTES_MIN), callsMax),
    workMemory: new WorkMemory(objectBytes),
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
