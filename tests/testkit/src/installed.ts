/** Where the programs that tests start get their packages from. */

import { createRequire } from "node:module";
import { join } from "node:path";
import process from "node:process";
import { fileURLToPath, pathToFileURL } from "node:url";

/**
 * Has `node_modules` and `examples/dist`. `npm test` makes such a folder with `holdfast` as it
 * is published, where programs start faster. Otherwise it is the checkout.
 */
export const INSTALLED: string =
  process.env["HOLDFAST_TEST_INSTALLED"] ?? fileURLToPath(new URL("../../../../", import.meta.url));

/** The `holdfast` program. */
export const CLI: string = join(INSTALLED, "node_modules/holdfast/dist/src/main.js");

/** The URL from which a program imports an installed package, such as `holdfast`. */
export function installedUrl(specifier: string): string {
  return pathToFileURL(createRequire(join(INSTALLED, "node_modules/")).resolve(specifier)).href;
}
