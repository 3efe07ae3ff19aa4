/** A rate limit for all processes together: a store for `@fastify/rate-limit`. */

import rateLimit, { type FastifyRateLimitStore } from "@fastify/rate-limit";
import Fastify from "fastify";
import { fromEnv, machine, open } from "holdfast";

const limits = machine({
  /** For each length, the window that ends last. All are as right as the clocks of the members. */
  state: () => new Map<number, { endsAt: number; hits: Map<string, number> }>(),
  commands: {
    hit(windows, { key, windowMs }: { key: string; windowMs: number }, { date }) {
      let window = windows.get(windowMs);
      if (window === undefined || window.endsAt <= date) {
        window = { endsAt: date + windowMs, hits: new Map() };
        windows.set(windowMs, window);
      }
      const current = (window.hits.get(key) ?? 0) + 1;
      window.hits.set(key, current);
      return { current, ttl: window.endsAt - date };
    },
  },
});
const cluster = await open({ ...fromEnv(), machine: limits });

class ClusterStore implements FastifyRateLimitStore {
  #route = "";

  incr(key: string, callback: Parameters<FastifyRateLimitStore["incr"]>[1], windowMs: number) {
    const hit = cluster.do.hit({ key: `${this.#route} ${key}`, windowMs });
    hit.then((result) => callback(null, result), callback);
  }

  child({ method, url }: { readonly method: string | string[]; readonly url: string }) {
    const store = new ClusterStore();
    store.#route = `${method} ${url}`;
    return store;
  }
}

const app = Fastify();
await app.register(rateLimit, { store: ClusterStore, max: 3, timeWindow: "1 hour" });
app.get("/", () => "welcome");
console.log(await app.listen({ port: Number(process.env["PORT"] ?? 3000) }));
