/** A service for containers: it says whether it is ready, and stops in order. */

import Fastify from "fastify";
import { fromEnv, machine, open } from "holdfast";

const visits = machine({
  state: () => ({ total: 0 }),
  commands: { add: (state) => ++state.total },
});
// A member stops after a failure of its disk, for example. Then its container starts it again.
const onFailure = () => process.exit(1);
const cluster = await open({ ...fromEnv(), machine: visits, onFailure });
const app = Fastify();
app.post("/visits", async () => ({ total: await cluster.do.add() }));
app.get("/metrics", () => cluster.metrics());
app.get("/ready", (_, reply) => {
  const { trouble } = cluster.status();
  return reply.code(trouble === undefined ? 200 : 503).send(trouble ?? "ready");
});
// Otherwise a load balancer that keeps its connection would hold up the end for a minute.
app.addHook("onSend", async (_, reply) => {
  if (!app.server.listening) reply.header("connection", "close");
});
process.once("SIGTERM", async () => {
  await app.close();
  await cluster.close();
});
// Containers are reached from outside, so not only on localhost.
const port = Number(process.env["PORT"] ?? 3000);
console.log(await app.listen({ port, host: "0.0.0.0" }));
