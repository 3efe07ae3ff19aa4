/** The cluster of this process. Importing it opens nothing, as `next build` imports every route. */

import { resolve } from "node:path";
import { type ClusterWorker, fromEnv, share } from "holdfast";
import { visits } from "./visits";

// Next.js loads a module once for each bundle, and again after each edit in `next dev`.
const shared = globalThis as { holdfast?: Promise<ClusterWorker<typeof visits>> };

export async function getCluster(): Promise<ClusterWorker<typeof visits>> {
  if (process.env.NEXT_PHASE === "phase-production-build") {
    throw new Error("A page that uses the cluster can't be prerendered: await connection() first");
  }
  shared.holdfast ??= shareDirectory().catch((error) => {
    // The next call tries again.
    shared.holdfast = undefined;
    throw error;
  });
  return shared.holdfast;
}

export async function closeCluster(): Promise<void> {
  await (await shared.holdfast)?.close();
}

function shareDirectory(): Promise<ClusterWorker<typeof visits>> {
  // The standalone server changes into .next/standalone, which the next build deletes.
  const project = process.cwd().replace(/[\\/]\.next[\\/]standalone\b.*/, "");
  const options = fromEnv();
  return share({
    ...options,
    dir: resolve(/* turbopackIgnore: true */ project, options.dir),
    machine: visits,
  });
}
