/** How a directory is opened to make its names durable, which differs on Windows. */

/**
 * Calls `sync` with the flags that open a directory for a sync. Windows needs write access. If it
 * refuses even then, this resolves with undefined (docs/reference/stability.md, "Platforms").
 */
export function syncingFolder<T>(
  sync: (flags: "r" | "r+") => Promise<T>,
  isWindows: boolean = process.platform === "win32",
): Promise<T | undefined> {
  return isWindows ? sync("r+").catch(() => undefined) : sync("r");
}
