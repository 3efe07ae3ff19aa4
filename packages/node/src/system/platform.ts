/** What locks, leaders and jobs need of Node. */

import { randomBytes } from "node:crypto";
import { tracingChannel } from "node:diagnostics_channel";
import { setMaxListeners } from "node:events";
import { hostname } from "node:os";
import type { HandlePlatform, LeaseOwner } from "@holdfast/cluster";
import { systemClock } from "./clock.ts";
import { contexts } from "./contexts.ts";
import { usableBytes } from "./memory.ts";

/** They share one listener, because Node warns of more than ten. */
const exitHooks = new Set<() => void>();

export function systemPlatform(): HandlePlatform & LeaseOwner {
  return {
    clock: systemClock(),
    date: () => Date.now(),
    createController,
    drawLeaseId,
    firstLeaseId: drawLeaseId(),
    holder: `${hostname()} ${process.pid}`,
    listBytesMax: listBytesFor(usableBytes()),
    tracingChannel,
    contexts,
    atExit,
  };
}

/** Node and a member need about 256 MB, and up to half of the rest for keys, cache and log. */
function listBytesFor(memoryBytes: number): number {
  return Math.max(memoryBytes / 4, (memoryBytes - 256e6) / 2);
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
