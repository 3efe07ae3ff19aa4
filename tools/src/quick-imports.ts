/**
 * Loaded before the tests. Node 20 reads each module with four calls to its thread pool, which is a
 * quarter of the time of loading it. Here it reads them directly, as later versions do.
 */

import { promises, readFileSync } from "node:fs";

const { readFile } = promises;

Object.assign(promises, {
  async readFile(...[file, options]: Parameters<typeof readFile>) {
    const isModule = file instanceof URL && file.pathname.endsWith(".js") && options === undefined;
    return isModule ? readFileSync(file) : await readFile(file, options);
  },
});
