/** What is checked before a directory of release fc882c7 is converted. */

import { createHash } from "node:crypto";
import { existsSync, statSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { StoreIdentityError } from "@holdfast/replica";
import { IDENTITY_NAME, oldClusterOf } from "@holdfast/replica/internal";
import { DirectoryInUseError } from "../disk/directory-lock.ts";
import { codeOf } from "../system/error-code.ts";

/** Rejects with `StoreIdentityError` if `dir` has the unconverted data of another cluster. */
export async function checkOldCluster(dir: string, clusterId: number): Promise<void> {
  if (!mayBeOld(dir)) return;
  const { openDryDisk } = await import("../disk/dry-disk.ts");
  const found = await oldClusterOf(await openDryDisk(dir));
  if (found === undefined || found === clusterId) return;
  throw new StoreIdentityError(dir, "cluster", clusterId, found);
}

/**
 * Rejects with `DirectoryInUseError` while a node of fc882c7 runs on `dir`: it would go on writing
 * to files that no longer count. On Linux its lock was the name of an abstract socket.
 */
export async function refuseOldHolder(dir: string): Promise<void> {
  if (process.platform !== "linux" || !mayBeOld(dir)) return;
  const { dev, ino } = statSync(dir, { bigint: true });
  const hash = createHash("sha256").update(`${dev}:${ino}`).digest("hex").slice(0, 32);
  const server = createServer();
  const failure = await new Promise<unknown>((resolve) => {
    server.once("error", resolve);
    server.listen({ path: `\0holdfast-${hash}`, exclusive: true }, () => server.close(resolve));
  });
  if (codeOf(failure) !== "EADDRINUSE") return;
  throw new DirectoryInUseError(dir, { holder: "a node of release fc882c7" });
}

function mayBeOld(dir: string): boolean {
  // With the dot, it is false for a directory that this user may not look into.
  return existsSync(`${dir}/.`) && !existsSync(join(dir, IDENTITY_NAME));
}
