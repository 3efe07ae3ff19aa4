/** `npm run your-raft`: puts a student's solution of the Raft lab under the simulator. */

import { inspect } from "node:util";
import { EXIT, Examination } from "./command/examination.ts";
import { parseOptions, USAGE } from "./command/options.ts";
import { readReplay } from "./command/replay-file.ts";
import { progress, say } from "./command/terminal.ts";
import { build } from "./go/build.ts";
import { NoVerdict } from "./no-verdict.ts";
import { printable } from "./story/printable.ts";

const interrupt = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"]) {
  process.on(signal, () =>
    interrupt.signal.aborted ? process.exit(EXIT.none) : interrupt.abort(),
  );
}
// A reader such as `head` may close the pipe early.
process.stdout.on("error", () => interrupt.abort());

try {
  process.exitCode = await main();
} catch (error) {
  const message =
    error instanceof NoVerdict
      ? error.message
      : `This is a bug in your-raft, not in your code: ${inspect(error)}`;
  say(message.split("\n").map(printable).join("\n"), process.stderr);
  process.exitCode = EXIT.none;
}

async function main(): Promise<number> {
  // npm starts a script in the root of the checkout, but paths are relative to where the user is.
  process.chdir(process.env["INIT_CWD"] ?? ".");
  const options = parseOptions(process.argv.slice(2));
  if (options === undefined) {
    say(USAGE);
    return EXIT.passed;
  }
  const saved = options.replay === undefined ? undefined : readReplay(options.replay);
  progress("Building. The first time can take a minute.");
  const program = await build(options.folder).catch((error: unknown) => {
    throw interrupt.signal.aborted ? new NoVerdict("Stopped before the first run") : error;
  });
  say(`Built with Go ${program.goVersion}. Your files were only read.`);
  const examination = new Examination(program, options, interrupt.signal);
  try {
    return await (saved === undefined
      ? examination.explore()
      : examination.replay(saved, options.replay ?? ""));
  } finally {
    await examination.close();
  }
}
