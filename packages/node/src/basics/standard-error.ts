/** Writes to standard error, which may be closed or full. */

/**
 * Never throws, and raises no unhandled "error" event. It leaves no lasting listener, so the
 * application's own writes fail as they would without Holdfast.
 */
export function writeStandardError(text: string): void {
  const { stderr } = process;
  try {
    stderr.write(text, (error) => {
      // The event follows this callback.
      if (error) stderr.off("error", ignore).once("error", ignore);
    });
  } catch {
    // There is no other place to report it.
  }
}

function ignore(): void {}
