/** Where the programs that tests start get their packages from. */

import { join } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";

/**
 * Has `node_modules` and `examples/dist`. `npm test` makes such a folder with the packages as they
 * are published, where programs start faster. Otherwise it is the checkout.
 */
export const INSTALLED: string =
  process.env["HOLDFAST_TEST_INSTALLED"] ?? fileURLToPath(new URL("../../../../", import.meta.url));

/** The `holdfast` program. */
export const CLI: string = join(INSTALLED, "node_modules/@holdfast/cli/dist/src/main.js");
