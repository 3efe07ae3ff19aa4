/** The member of this process. Importing it opens nothing, as `next build` imports every route. */

import { resolve } from "node:path";
import { fromEnv, type Member, open } from "holdfast";
import { visits } from "./visits";

// Next.js loads a module once for each bundle, and again after each edit in `next dev`.
const shared = globalThis as { holdfast?: Promise<Member<typeof visits>> };

export async function getCluster(): Promise<Member<typeof visits>> {
  if (process.env.NEXT_PHASE === "phase-production-build") {
    throw new Error("A page that uses the cluster can't be prerendered: await connection() first");
  }
  shared.holdfast ??= openMember().catch((error) => {
    // The next call tries again.
    shared.holdfast = undefined;
    throw error;
  });
  return shared.holdfast;
}

export async function closeCluster(): Promise<void> {
  await (await shared.holdfast)?.close();
}

function openMember(): Promise<Member<typeof visits>> {
  // The standalone server changes into .next/standalone, which the next build deletes.
  const project = process.cwd().replace(/[\\/]\.next[\\/]standalone\b.*/, "");
  const options = fromEnv();
  return open({
    ...options,
    dir: resolve(/* turbopackIgnore: true */ project, options.dir),
    machine: visits,
  });
}
