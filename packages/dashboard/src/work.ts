/** Follows jobs and locks whichever tab is open, so that the headline can name their problems. */

import type { StorePage } from "@holdfast/server";
import { Pace } from "./pace.ts";
import { fetchJson } from "./requests.ts";

/** A member searches its store for the answer, so the page asks much less often than for views. */
const POLL_MS = 5000;

/** Asks only while `isActive` returns true. `onStore` gets undefined if no member answers. */
export function followWork(
  isActive: () => boolean,
  onStore: (store: StorePage | undefined) => void,
): void {
  const pace = new Pace();
  const poll = async (): Promise<void> => {
    if (!isActive() || !pace.isDue) return;
    const store = await pace.time(fetchJson<StorePage>("live/store"));
    onStore(typeof store === "string" ? undefined : store);
  };
  void poll();
  setInterval(() => void poll(), POLL_MS);
}

/** The tab on which the page opens; undefined if the cluster has no schedules, locks or losses. */
export function firstTab({ problems, schedules, locks }: StorePage): "jobs" | "locks" | undefined {
  if (schedules?.count && problems?.[0]?.state !== "blocked") return "jobs";
  return locks?.count || problems?.some(({ state }) => state === "lost") ? "locks" : undefined;
}
