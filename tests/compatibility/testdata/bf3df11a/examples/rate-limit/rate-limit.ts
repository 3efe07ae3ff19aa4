/** A rate limit for all processes together: a store for `@fastify/rate-limit`. */

import rateLimit, { type FastifyRateLimitStore } from "@fastify/rate-limit";
import Fastify from "fastify";
import { fromEnv, machine, share } from "holdfast";

/** What the plugin gives a store. Its own types say otherwise. */
interface StoreOptions {
  readonly continueExceeding?: boolean;
  readonly exponentialBackoff?: boolean;
  readonly routeInfo?: { readonly method?: string | string[]; readonly url?: string };
}

interface Hit {
  readonly key: string;
  readonly windowMs: number;
  readonly max: number;
  /** What a request above the limit does to the window. */
  readonly penalty: "none" | "restart" | "double";
}

/** A window begins with the first request of its key. All are as right as the members' clocks. */
interface Window {
  hits: number;
  endsAt: number;
}

function usage(window: Window | undefined, date: number) {
  const isOpen = window !== undefined && window.endsAt > date;
  return isOpen ? { current: window.hits, ttl: window.endsAt - date } : { current: 0, ttl: 0 };
}

/**
 * Drops the first two windows if they have ended, and otherwise moves them to the end. A hit adds
 * at most one window, so this keeps up without a command that scans them all.
 */
function sweep(windows: Map<string, Window>, date: number): void {
  const [first, second] = windows;
  for (const [key, window] of [first, second].filter((entry) => entry !== undefined)) {
    windows.delete(key);
    if (window.endsAt > date) windows.set(key, window);
  }
}

const limits = machine({
  state: () => ({ windows: new Map<string, Window>() }),
  commands: {
    hit({ windows }, { key, windowMs, max, penalty }: Hit, { date }) {
      sweep(windows, date);
      let window = windows.get(key);
      if (window === undefined || window.endsAt <= date) {
        window = { hits: 1, endsAt: date + windowMs };
        windows.set(key, window);
      } else if (++window.hits > max && penalty !== "none") {
        const doublings = penalty === "double" ? Math.min(window.hits - max - 1, 30) : 0;
        window.endsAt = date + windowMs * (1 << doublings);
      }
      return { current: window.hits, ttl: window.endsAt - date };
    },
    refund({ windows }, key: string, { date }) {
      const window = windows.get(key);
      if (window !== undefined && window.hits > 0) window.hits--;
      return usage(window, date);
    },
  },
  queries: { window: ({ windows }, key: string) => windows.get(key) },
});
export const cluster = await share({ ...fromEnv(), machine: limits });

type Callback = Parameters<FastifyRateLimitStore["incr"]>[1];

const storesByRoute = new Map<string, number>();

export class ClusterStore implements FastifyRateLimitStore {
  readonly #scope: string;
  readonly #penalty: Hit["penalty"];

  constructor({ routeInfo = {}, continueExceeding, exponentialBackoff }: StoreOptions) {
    // Limits without a route of their own are told apart by the order in which they are made.
    const route = `${routeInfo.method ?? ""} ${routeInfo.url ?? ""}`;
    const nth = (storesByRoute.get(route) ?? 0) + 1;
    storesByRoute.set(route, nth);
    this.#scope = JSON.stringify([route, nth]);
    const otherwise = exponentialBackoff ? "double" : "none";
    this.#penalty = continueExceeding ? "restart" : otherwise;
  }

  incr(key: string, callback: Callback, windowMs: number, max: number) {
    const hit = { key: this.#scope + key, windowMs, max, penalty: this.#penalty };
    cluster.do.hit(hit).then((result) => callback(null, result), callback);
  }

  decr(key: string, callback: Callback) {
    cluster.do.refund(this.#scope + key).then((result) => callback(null, result), callback);
  }

  read(key: string, callback: Callback) {
    const asked = cluster.ask.window(this.#scope + key);
    asked.then((window) => callback(null, usage(window, Date.now())), callback);
  }

  child(options: object) {
    return new ClusterStore(options);
  }
}

export const app = Fastify();
await app.register(rateLimit, { store: ClusterStore, max: 3, timeWindow: "1 hour" });
app.get("/", () => "welcome");
console.log(await app.listen({ port: Number(process.env["PORT"] ?? 3000) }));
