/**
 * npm runs this after each `npm install` in a checkout, where it does nothing. For an install from
 * git, npm makes a temporary clone in its cache and runs no `prepack`, so the package is made here.
 * Yarn 1 and Bun run this in a copy without `.git`, and would install that copy as it is. Yarn 1
 * usually stops before its long download, at the advice under `engines` in `package.json`.
 */

import { existsSync } from "node:fs";
import { run } from "./bootstrap.mjs";

if (import.meta.url.includes("/_cacache/tmp/")) {
  // CI has checked the types of the commit, so an install only needs the output.
  await run("pack", ["--enter"], ["--noCheck"]);
} else if (/^(yarn|bun)\//.test(process.env.npm_config_user_agent ?? "") && !existsSync(".git")) {
  process.stderr.write(
    "Only npm can build Holdfast from Git. Run npm pack in its repository, and install that tarball instead\n",
  );
  process.exit(1);
}
