/** The readers of what earlier releases have stored stay out of the way of all other code. */

import { posix } from "node:path";
import { LAYERS_FILE, layersOf } from "./layers.ts";
import type { Rule } from "./rule.ts";

const IMPORT = /from "(\.[^"]*\/old-data)\/[^"]+"/g;

/** A package's `index.ts` only passes names on, so it doesn't count as an importer. */
export const oldData: Rule = {
  id: "old-data",
  covers: ({ path }) => /^packages\/\w+\/src\/(?!index\.ts$).*\.ts$/.test(path),
  check({ path, text }, project) {
    const importers = layersOf(project).oldDataImporters ?? {};
    return [...text.matchAll(IMPORT)].flatMap(({ index: offset, 1: relative = "" }) => {
      const folder = posix.join(posix.dirname(path), relative);
      if (importers[folder] === path) return [];
      return [{ offset, message: `is not the one importer of ${folder} in ${LAYERS_FILE}` }];
    });
  },
};
