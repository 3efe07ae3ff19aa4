/** Checks that no lease has ended before its holder could expect that. */

import { grouped } from "../number-text.ts";
import type { Judgment } from "./clients.ts";

/** Times are those of the one clock that all clients have. */
export interface LeaseLife {
  /** Its TTL after the last grant or renewal that succeeded was sent. */
  promisedUntilMs: number;
  /** When a client first learned that it had ended. */
  endedAtMs: number | undefined;
}

/** Fails also if none has ended, because nothing was checked then. */
export function judgeLeases(leases: readonly LeaseLife[]): Judgment {
  const margins = leases.flatMap(({ promisedUntilMs, endedAtMs }) =>
    endedAtMs === undefined ? [] : endedAtMs - promisedUntilMs,
  );
  const early = margins.filter((marginMs) => marginMs < 0).length;
  const closest =
    margins.length === 0
      ? ""
      : `, the closest ${Math.round(Math.min(...margins))} ms after its time`;
  const text = `${grouped(leases.length)} leases, ${grouped(margins.length)} ended: ${early} early${closest}`;
  return { isPassed: margins.length > 0 && early === 0, text };
}
