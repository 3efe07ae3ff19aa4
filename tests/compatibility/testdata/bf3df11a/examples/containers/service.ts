/** A service for containers: it says whether it is ready, and stops in order. */

import Fastify from "fastify";
import { fromEnv, machine, open } from "holdfast";

const visits = machine({
  state: () => ({ total: 0 }),
  commands: { add: (state) => ++state.total },
});
// A member stops after a failure of its disk, for example. Then its container starts it again.
const onFailure = () => process.exit(1);
const app = Fastify({ logger: { level: "warn", stream: process.stderr } });
// By default a member logs only warnings, and not which members join or vote.
const log = app.log.child({}, { level: "info" });
const cluster = await open({ ...fromEnv(), machine: visits, log, onFailure });
app.post("/visits", async () => ({ total: await cluster.do.add() }));
// The metrics name the jobs, so they stay off the public port.
const metrics = Fastify().get("/metrics", () => cluster.metrics());
app.get("/ready", (_, reply) => {
  // The member logs why it isn't ready. That text has addresses, so it isn't sent.
  const isReady = cluster.status().trouble === undefined;
  return reply.code(isReady ? 200 : 503).send(isReady ? "ready" : "not ready");
});
// Otherwise a load balancer that keeps its connection would hold up the end for a minute.
app.addHook("onSend", async (_, reply) => {
  if (!app.server.listening) reply.header("connection", "close");
});
process.once("SIGTERM", async () => {
  await Promise.all([app.close(), metrics.close()]);
  // While another member is down, this one stays until the cluster can do without it. The limit is
  // a little below the five minutes after which the platform kills the container.
  await cluster.close({ graceMs: 290_000 });
});
// Containers are reached from outside, so not only on localhost.
const port = Number(process.env["PORT"] ?? 3000);
console.log(await app.listen({ port, host: "0.0.0.0" }));
// The service works without its metrics, as when several members on one host want the same port.
const metricsPort = Number(process.env["METRICS_PORT"] ?? 9101);
await metrics.listen({ port: metricsPort, host: "0.0.0.0" }).catch((error) => log.warn(error));
