/** A shop that posts each order to `WEBHOOK_URL`, however often that fails at first. */

import Fastify from "fastify";
import { fromEnv, share } from "holdfast";
import { runWorker, shop } from "./outbox.ts";

const url = process.env["WEBHOOK_URL"];
if (url === undefined) throw new Error("Set WEBHOOK_URL to where the orders go");

const cluster = await share({ ...fromEnv(), machine: shop });
const app = Fastify();
app.post("/orders", ({ body }) => cluster.do.order(body));
app.get("/failed", () => cluster.ask.failed());
app.post<{ Params: { id: string } }>("/failed/:id", ({ params }) => cluster.do.retry(params.id));
app.delete<{ Params: { id: string } }>("/failed/:id", ({ params }) => cluster.do.finish(params.id));
console.log(await app.listen({ port: Number(process.env["PORT"] ?? 3000) }));

await runWorker(cluster, async ({ id, body }, signal) => {
  const response = await fetch(url, {
    method: "POST",
    headers: { "content-type": "application/json", "idempotency-key": id },
    body: JSON.stringify(body),
    signal,
  });
  await response.body?.cancel();
  if (!response.ok) throw new Error(`The receiver has answered ${response.status}`);
});
