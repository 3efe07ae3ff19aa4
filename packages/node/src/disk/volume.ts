/** Measures the file system that has a member's directory. */

import { statfsSync } from "node:fs";

/** The space that this process may still fill; Infinity if the file system doesn't say. */
export function freeBytesAt(path: string): number {
  try {
    const { blocks, bavail, bsize } = statfsSync(path);
    // File systems without a size, such as ramfs and some of FUSE, report zeros.
    return blocks > 0 ? bavail * bsize : Number.POSITIVE_INFINITY;
  } catch {
    // A directory that can't be used gets its own error elsewhere.
    return Number.POSITIVE_INFINITY;
  }
}
