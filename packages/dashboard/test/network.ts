/** Makes the answers to a page's requests slow, or lets them fail. */

import type { TestContext } from "node:test";
import type { Page, Route } from "playwright-core";

/**
 * - `slow`: the request waits until the trouble ends.
 * - `down`: the request doesn't arrive.
 * - `stopped`: the member refuses it, as it does while it shuts down.
 * - `lost`: the member carries it out, but its answer doesn't arrive.
 */
export type Trouble = "slow" | "down" | "stopped" | "lost";

export interface Disturbance {
  /** Resolves once a request has met the trouble. */
  readonly met: Promise<void>;
  /** Lets the waiting requests and all later ones through. */
  readonly end: () => void;
}

/** Disturbs the requests whose address matches, until `end` is called or the test is over. */
export async function disturb(
  t: TestContext,
  page: Page,
  address: RegExp,
  trouble: Trouble,
): Promise<Disturbance> {
  const [met, ended] = [latch(), latch()];
  const handle = async (route: Route): Promise<void> => {
    if (ended.isOpen) return await route.fallback();
    if (trouble === "lost") await route.fetch();
    met.open();
    if (trouble === "slow") return await ended.opened.then(() => route.fallback());
    if (trouble !== "stopped") return await route.abort();
    await route.fulfill({ status: 503, json: { message: "etcdserver: server stopped" } });
  };
  await page.route(address, handle);
  t.after(async () => {
    ended.open();
    await page.unrouteAll({ behavior: "ignoreErrors" });
  });
  return { met: met.opened, end: ended.open };
}

function latch(): { isOpen: boolean; readonly opened: Promise<void>; readonly open: () => void } {
  let resolve = (): void => {};
  const opened = new Promise<void>((given) => {
    resolve = given;
  });
  const open = (): void => {
    state.isOpen = true;
    resolve();
  };
  const state = { isOpen: false, opened, open };
  return state;
}
