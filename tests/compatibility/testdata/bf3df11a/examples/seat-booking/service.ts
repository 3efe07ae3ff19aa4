/** The HTTP service. It passes each body on as it is, and each error back with its status. */

import Fastify from "fastify";
import { fromEnv, open, ValueError } from "holdfast";
import { version1 } from "./version-1.ts";
import { version2 } from "./version-2.ts";

// In a real service these are two releases of one program.
const options = fromEnv();
const second =
  process.env["VERSION"] === "1" ? undefined : await open({ ...options, machine: version2 });
const cluster = second ?? (await open({ ...options, machine: version1 }));

// Nothing here merges a body into another object, so a key such as `__proto__` is only data.
const app = Fastify({ onProtoPoisoning: "ignore", onConstructorPoisoning: "ignore" });
// Such as a body that is nested too deeply to be stored.
app.setErrorHandler((error, _, reply) =>
  (error instanceof ValueError ? reply.code(400) : reply).send(error),
);
app.post("/hold", ({ body }) => cluster.do.hold(body as never));
app.post("/buy", ({ body }) => cluster.do.buy(body as never));
app.post("/wish", ({ body }) => cluster.do.wish(body as never));
if (second) app.post("/release", ({ body }) => second.do.release(body as never));
app.get("/hall", () => cluster.ask.hall());
app.get("/metrics", () => cluster.metrics());
app.get("/ready", (_, reply) => {
  // The member logs why it isn't ready. That text has addresses, so it isn't sent.
  const isReady = cluster.status().trouble === undefined;
  return reply.code(isReady ? 200 : 503).send(isReady ? "ready" : "not ready");
});
process.once("SIGTERM", async () => {
  await cluster.close();
  process.exit(0);
});
console.log(await app.listen({ port: Number(process.env["PORT"] ?? 3000) }));
