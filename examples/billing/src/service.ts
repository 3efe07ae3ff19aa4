/** The HTTP service. The machine validates each input, and each error carries its HTTP status. */

import { createHash, timingSafeEqual } from "node:crypto";
import Fastify, { type FastifyRequest } from "fastify";
import { fromEnv, Refused, share } from "holdfast";
import { billing } from "./billing.ts";
import { exportLines } from "./export-lines.ts";

type Route<Body = unknown> = { Params: { account: string }; Body: Body };
type Payment = { id: string; account: string; credits: number };

const DAY_MS = 86_400_000;
const { DATABASE_URL, WEBHOOK_TOKEN, PORT = 3000 } = process.env;
if (!DATABASE_URL || !WEBHOOK_TOKEN) throw new Error("Set DATABASE_URL and WEBHOOK_TOKEN");

const cluster = await share({ ...fromEnv(), machine: billing, onFailure: () => process.exit(1) });
const app = Fastify();

app.post<{ Body?: Payment }>("/webhook", ({ headers, body }) => {
  if (!timingSafeEqual(hash(headers.authorization ?? ""), hash(`Bearer ${WEBHOOK_TOKEN}`)))
    throw new Refused("The token is wrong", { code: "WRONG_TOKEN", statusCode: 401 });
  const { id, account, credits } = { ...body } as Payment;
  // A payment provider repeats an event for days. The input leaves out the event's other fields,
  // because they may differ between attempts, and a repeated key needs an equal input.
  const idempotency = { key: id, rememberMs: 7 * DAY_MS };
  return cluster.with({ idempotency }).do.topUp({ account, credits, event: id });
});
app.post<Route<{ credits: number; item: string }>>("/accounts/:account/spend", (request) =>
  once(request).spend({ ...request.body, ...request.params }),
);
app.put<Route<{ credits: number; startsAt: string }>>("/accounts/:account/plan", (request) =>
  once(request).subscribe({ ...request.body, ...request.params }),
);
app.delete<Route>("/accounts/:account/plan", (request) =>
  once(request).unsubscribe(request.params.account),
);
app.get<Route>("/accounts/:account", ({ params }) => cluster.ask.account(params.account));
app.get("/backlog", () => cluster.ask.backlog());

process.once("SIGTERM", () => app.close().then(() => cluster.close()));
console.log(await app.listen({ port: Number(PORT) }));
await exportLines(cluster, DATABASE_URL);

/** The commands, which take effect once for each `Idempotency-Key` of the request's account. */
function once({ headers, params }: FastifyRequest<Route>) {
  const key = headers["idempotency-key"];
  return cluster.with({ idempotency: { key, scope: params.account, rememberMs: DAY_MS } }).do;
}

/** Gives texts the same length, which `timingSafeEqual` needs. */
function hash(text: string): Buffer {
  return createHash("sha256").update(text).digest();
}
