/**
 * Reads the files of the live page in a checkout. In the published package, a module that contains
 * them takes the place of this one (`tools/src/pack/page.ts`), so that bundlers take them along.
 */

import { readFileSync } from "node:fs";

/** Undefined if there is no such file. `name` must not lead out of a folder. */
export function pageText(name: string): string | undefined {
  // Scripts are compiled from `packages/dashboard`. Markup and styles are in our `page/`.
  const file = name.endsWith(".js") ? `../../page/${name}` : `../../../page/${name}`;
  // A CommonJS bundle has no URL.
  if (!URL.canParse(file, import.meta.url)) return undefined;
  try {
    return readFileSync(new URL(file, import.meta.url), "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw error;
  }
}
