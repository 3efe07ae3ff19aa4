/**
 * The code that the lease thread loads at the first block. In the package it is bundled into a
 * string, so it must be reached only through `renewer-code.ts`.
 */

import { writeSync } from "node:fs";
import { BlockRenewer, type Sighting, type StandIn } from "@holdfast/library";
import { oneLine } from "../basics/plain-text.ts";
import type { WayToCluster } from "../clients/lease-thread.ts";
import { openStandIn } from "../clients/stand-in.ts";
import { touchNote } from "../member/worker-notes.ts";
import { openDirectoryStandIn } from "../sharing/route.ts";
import { systemClock } from "../system/clock.ts";

/** What the thread knows of a handle. Messages from the event loop keep it current. */
interface Handle {
  readonly buffers: readonly SharedArrayBuffer[];
  /** A `WayToCluster` in JSON. */
  readonly way: string;
}

export function startRenewer(handle: Handle, seen: Sighting): BlockRenewer {
  const way = (): WayToCluster => JSON.parse(handle.way);
  const parts = {
    clock: systemClock(),
    buffers: handle.buffers,
    connect: () => connectBy(way()),
    onLeasesKept() {
      const { notePath } = way();
      if (notePath !== undefined) touchNote(notePath);
    },
    warn,
  };
  return new BlockRenewer(parts, seen);
}

function connectBy({ directory, members, access }: WayToCluster): Promise<StandIn | undefined> {
  return directory === undefined
    ? openStandIn(members, access)
    : openDirectoryStandIn({ directory, members, access });
}

/** The application's logger runs on the event loop, so this writes to standard error. */
function warn(text: string): void {
  try {
    writeSync(2, `holdfast: process ${process.pid} ${oneLine(text)}\n`);
  } catch {
    // Standard error is closed or full.
  }
}
