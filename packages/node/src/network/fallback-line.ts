/** Dials a member by a preferred way, and by a second way if the first fails or is slow. */

import type { Line, LineEvents } from "@holdfast/library";
import { backgroundClock } from "../system/clock.ts";

export interface Ways {
  readonly preferred: (events: LineEvents) => Line;
  readonly fallback: (events: LineEvents) => Line;
  /** Called if the fallback has opened, and the preferred way hasn't. */
  readonly onFallback: () => void;
}

/** The preferred way has this long before the fallback is dialed too. */
const HEAD_START_MS = 250;

/**
 * Returns a line at once, which stands for the first way that opens. The preferred way stays in the
 * race, because its silence may only mean that the process at either end is busy.
 */
export function dialWithFallback(ways: Ways, events: LineEvents): Line {
  /** The lines that may still open, or the one that has. */
  const lines = new Set<Line>();
  let latest: Line;
  let mayFallBack = true;
  const endHeadStart = (): void => {
    mayFallBack = false;
    timer.cancel();
  };
  const fallBack = (): void => {
    if (!mayFallBack) return;
    endHeadStart();
    latest = dial(ways.fallback, ways.onFallback);
  };
  const dial = (way: Ways["preferred"], onOpened?: () => void): Line => {
    const line = way({
      opened() {
        if (!lines.has(line)) return;
        endHeadStart();
        for (const other of lines) if (other !== line && lines.delete(other)) other.close();
        latest = line;
        onOpened?.();
        events.opened();
      },
      arriving: () => lines.has(line) && events.arriving(),
      received: (packet) => lines.has(line) && events.received(packet),
      closed(why) {
        if (!lines.delete(line)) return;
        fallBack();
        if (lines.size === 0) events.closed(why);
      },
    });
    lines.add(line);
    return line;
  };
  const timer = backgroundClock().setTimer(HEAD_START_MS, fallBack);
  latest = dial(ways.preferred);
  return {
    send: (packet) => latest.send(packet),
    drained: () => latest.drained(),
    close() {
      endHeadStart();
      for (const line of lines) line.close();
    },
    explain: (timeout) => latest.explain?.(timeout) ?? timeout,
    fault: () => latest.fault?.(),
    isAccepted: () => [...lines].some((line) => line.isAccepted?.() === true),
  };
}
