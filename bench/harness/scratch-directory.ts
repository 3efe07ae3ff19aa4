/** A temporary directory on the disk of this clone. `/tmp` may be in memory. */

import { rmSync } from "node:fs";
import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";

/** Not tracked by git. */
const DATA = resolve(fileURLToPath(import.meta.url), "../../../../data");

const SIGNALS = ["SIGINT", "SIGTERM"] as const;

/** Calls `work` with a new directory, and deletes it afterwards, even after a signal. */
export async function inScratchDirectory<T>(work: (dir: string) => Promise<T>): Promise<T> {
  await mkdir(DATA, { recursive: true });
  const dir = await mkdtemp(join(DATA, "bench-"));
  const onSignal = (): void => {
    rmSync(dir, { recursive: true, force: true, maxRetries: 5 });
    process.exit(1);
  };
  for (const signal of SIGNALS) process.once(signal, onSignal);
  try {
    return await work(dir);
  } finally {
    for (const signal of SIGNALS) process.off(signal, onSignal);
    await rm(dir, { recursive: true, force: true });
  }
}
