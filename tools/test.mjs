/** `npm test`: runs the quick tests, even in a fresh clone. */

import process from "node:process";
import { run } from "./bootstrap.mjs";

await run("test", process.argv.slice(2));
