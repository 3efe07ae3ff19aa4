/** Shows on a terminal how far a server is that joins its cluster, or catches up with it. */

import type { NodeStatus } from "@holdfast/node";
import { showProgress } from "../program/output.ts";

const EVERY_MS = 500;

/** Returns the function that ends it. */
export function showJoining(statusOf: () => NodeStatus): () => void {
  if (!process.stderr.isTTY) return () => {};
  let { applied } = statusOf();
  const timer = setInterval(() => {
    const status = statusOf();
    showProgress(joiningText(status, applied));
    applied = status.applied;
  }, EVERY_MS);
  return () => {
    clearInterval(timer);
    showProgress(undefined);
  };
}

/** Undefined if the server is ready, or only waits: the log says for what. */
export function joiningText(status: NodeStatus, appliedBefore: number): string | undefined {
  const { snapshotProgress: snapshot, trouble, applied } = status;
  if (snapshot?.kind === "receiving") {
    return `Receiving a snapshot: ${Math.floor(100 * (snapshot.share ?? 0))}%`;
  }
  const isCatchingUp = trouble !== undefined && applied > appliedBefore;
  return isCatchingUp ? `Catching up: applied entry ${applied}` : undefined;
}
