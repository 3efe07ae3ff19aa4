/**
 * npm runs this after each `npm install` in a checkout, where it does nothing. For an install from
 * git, npm makes a temporary clone in its cache and runs no `prepack`, so the package is made here.
 */

import { run } from "./bootstrap.mjs";

if (import.meta.url.includes("/_cacache/tmp/")) await run("pack", ["--enter"]);
