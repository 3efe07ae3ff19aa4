/** Runs samples one after the other, each in a new directory. Ends when the first one fails. */

import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { argv, chdir, env, exit, stderr, stdout } from "node:process";
import { pathToFileURL } from "node:url";
import { reached } from "./sample-scene.ts";

for (const file of argv.slice(2)) {
  chdir(mkdtempSync(join(tmpdir(), "holdfast-sample-")));
  const { run } = (await import(pathToFileURL(file).href)) as { run: () => Promise<void> };
  const ending = reached();
  const ended = run().catch((error: Error) => {
    stderr.write(`${file}: ${error.stack}\n`);
    exit(1);
  });
  // A sample that doesn't await `lead` ends before its task has polled again.
  await ("FIRST_POLL_FAILS" in env ? ending : Promise.race([ending, ended]));
  stdout.write(`${file}\n`);
}
// Some samples run forever.
exit(0);
