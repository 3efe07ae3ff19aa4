/** The folder `differing` of a simulated member. It outlasts processes, and syncs at once. */

import type { CopyFolder } from "@holdfast/member";

/** `path` comes before each name in `files`. `beforeWrite` may throw. */
export function folderIn(
  files: Map<string, readonly Uint8Array[]>,
  path = "differing/",
  beforeWrite: (name: string) => void = () => {},
): CopyFolder {
  return {
    names: async () =>
      [...files.keys()].flatMap((one) => (one.startsWith(path) ? one.slice(path.length) : [])),
    pathOf: (name) => path + name,
    async write(name, source) {
      const chunks: Uint8Array[] = [];
      for await (const chunk of source) chunks.push(chunk);
      beforeWrite(name);
      files.set(path + name, chunks);
    },
    async *read(name) {
      yield* files.get(path + name) ?? [];
    },
  };
}
