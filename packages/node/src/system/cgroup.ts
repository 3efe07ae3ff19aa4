/**
 * The memory limit of this process's control group in Linux. A limit also binds all groups below
 * its own, but `process.constrainedMemory` reads only the innermost group. So it misses the limit
 * of a systemd slice, for example.
 */

import { readFileSync } from "node:fs";

/** The lowest limit of the group and its ancestors, in bytes. Infinity if there is none. */
export function cgroupMemoryBytes(read: (file: string) => string = textOf): number {
  const groups = read("/proc/self/cgroup");
  const version1 = /^\d+:memory:(.*)/m.exec(groups)?.[1];
  const [mount, group, files] =
    version1 === undefined
      ? ["/sys/fs/cgroup", /^0::(.*)/m.exec(groups)?.[1] ?? "", ["memory.max", "memory.high"]]
      : ["/sys/fs/cgroup/memory", version1, ["memory.stat"]];
  const texts = group.split("/").flatMap((_, depth, names) => {
    const folder = mount + names.slice(0, depth + 1).join("/");
    return files.map((file) => read(`${folder}/${file}`));
  });
  // In version 1, this figure also covers the ancestors that a container can't see.
  const limits = texts.map((text) => /^(?:hierarchical_memory_limit )?(\d+)$/m.exec(text)?.[1]);
  return Math.min(...limits.filter((limit) => limit !== undefined).map(Number));
}

function textOf(file: string): string {
  try {
    return readFileSync(file, "utf8");
  } catch {
    // Only Linux has these files, and a container sees only some of them.
    return "";
  }
}
