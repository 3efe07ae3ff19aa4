/** What a program does when nothing reads its output any more. */

/** Ignores closed pipes (`| head`, a killed parent), which must not crash a server. */
export function ignoreClosedPipes(): void {
  process.stdout.on("error", (error: NodeJS.ErrnoException) => {
    if (error.code !== "EPIPE") throw error;
  });
  // Whatever the reason, there is no other place to report it.
  process.stderr.on("error", () => {});
}
