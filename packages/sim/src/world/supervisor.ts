/** Decides whether a server that failed or refused to start had a reason, or has a bug. */

import { BrokenInvariantError, DiskError } from "@holdfast/replica";
import { CheckFailed } from "../check-failed.ts";
import type { DiskChange } from "./disk-state.ts";
import type { Server, ServerHost } from "./server.ts";

/** Default delay before a process is started again. */
const RESTART_MS = 1000;

/**
 * Error codes with which a server may refuse to start after each change. A damaged snapshot is set
 * aside, and leaves a gap only if the log starts after it.
 */
const REFUSALS: Readonly<Record<DiskChange, readonly string[]>> = {
  // A misdirected write can put another file's header into the log.
  "damage of wal": ["WAL_DAMAGED", "STORE_VERSION", "STORE_IDENTITY"],
  "damage of snapshot": ["STORE_GAP"],
  "damage of identity": ["IDENTITY_DAMAGED", "STORE_VERSION"],
  "loss of wal": ["STORE_INCOMPLETE"],
  "loss of snapshot": ["STORE_GAP"],
  "loss of identity": ["STORE_INCOMPLETE"],
  "loss of all": [],
  copy: ["STORE_IDENTITY"],
  older: ["STORE_OUTDATED"],
};

/** The process of `server` could not start, or stopped because of `error`. */
export function superviseFailure(
  world: ServerHost,
  server: Server,
  error: unknown,
  when: "starting" | "running",
): void {
  const code = codeOf(error);
  const text = textOf(error);
  const isStarting = when === "starting";
  if (isStarting) world.trace?.server(server, { kind: "note", text: `refuses to start: ${text}` });
  // A snapshot that is unreadable for now may also leave a gap.
  const isDiskError = isCausedByDisk(error) || (isStarting && code === "STORE_GAP");
  if ((isDiskError && server.disk.failures > 0) || leavesSecondCluster(server, code)) {
    restart(world, server);
  } else if ([...server.diskChanges].some((change) => REFUSALS[change].includes(code))) {
    server.refuse();
    world.refused.add(server.id);
  } else if (error instanceof Error && isExpected(world, server, error)) {
    restart(world, server);
  } else if (code === "LOG_DIVERGED") {
    world.watch.fail(server.id, new CheckFailed("cluster: a leader lacks a committed entry", text));
  } else if (error instanceof BrokenInvariantError && !isStarting) {
    world.watch.fail(server.id, error);
  } else {
    const check = isStarting ? "server: refuses to start" : "server: stopped itself";
    world.watch.fail(server.id, new CheckFailed(check, text));
  }
}

/** A node of the first cluster is `up`, and must never stop for this reason. */
function leavesSecondCluster(server: Server, code: string): boolean {
  return code === "SECOND_CLUSTER" && server.secondCluster !== undefined && !server.isUp;
}

function isExpected(world: ServerHost, { diskChanges }: Server, error: Error): boolean {
  // A node stops if it can't read back an unloaded entry that it must still apply (space-7).
  const hasReadDamage =
    diskChanges.has("damage of wal") &&
    textOf(error).startsWith("DISK_FAILED Failed while reading the log");
  return world.watch.excuses("damaged-backlog", hasReadDamage) || world.isExpectedError(error);
}

function restart(world: ServerHost, server: Server): void {
  server.crash(false, "all");
  // After the healing, restart at once: the core must not wait for the supervisor.
  const { supervisorMs = RESTART_MS } = world.isHealed ? {} : world.plan;
  world.scheduler.after(supervisorMs, () => server.start());
}

/** Callers must check that the plan made the disk fail in this life. */
function isCausedByDisk(error: unknown): boolean {
  for (let at = error; at instanceof Error; at = at.cause) {
    if (at instanceof DiskError) return at.code === "io" || at.code === "no-space";
  }
  return false;
}

function codeOf(error: unknown): string {
  return error instanceof Error && "code" in error ? String(error.code) : "";
}

function textOf(error: unknown): string {
  return error instanceof Error ? `${codeOf(error)} ${error.message}` : String(error);
}
