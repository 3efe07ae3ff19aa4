/** Watches for requests to stop: signals, and the end of the supervising process. */

const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/** Exit code after a second signal. */
const EXIT_FORCED = 130;

export interface StopSignal {
  /** Resolves with the reason on the first request to stop. */
  readonly requested: Promise<string>;
  /** Stops watching. */
  dispose(): void;
}

/**
 * Watches for requests to stop. A second signal calls `force` and exits at once, for users who
 * press Ctrl-C twice.
 */
export function watchForStop(force: () => void = () => {}): StopSignal {
  let stopping = false;
  let resolveRequested: (reason: string) => void = () => {};
  const requested = new Promise<string>((resolve) => {
    resolveRequested = resolve;
  });
  const onSignal = (signal: string): void => {
    if (stopping) {
      force();
      process.exit(EXIT_FORCED);
    }
    stopping = true;
    resolveRequested(signal);
  };
  const onDisconnect = (): void => {
    stopping = true;
    resolveRequested("the supervisor has ended");
  };
  for (const signal of SIGNALS) process.on(signal, onSignal);
  process.on("disconnect", onDisconnect);
  // The supervisor may have ended while this process was starting. Then the event is over.
  if (process.send !== undefined && !process.connected) onDisconnect();
  return {
    requested,
    dispose: () => {
      for (const signal of SIGNALS) process.off(signal, onSignal);
      process.off("disconnect", onDisconnect);
    },
  };
}
