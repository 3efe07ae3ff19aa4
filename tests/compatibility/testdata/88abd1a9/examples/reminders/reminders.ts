/** Reminders: each is a job for one date, with data, and is posted to `WEBHOOK_URL` when due. */

import { setTimeout as sleep } from "node:timers/promises";
import Fastify from "fastify";
import { fromEnv, machine, share } from "holdfast";
import { z } from "zod";

type Reminder = { id: string; text: string; tryAt: number; attempts: number };
const dueOf = (all: Map<string, Reminder>, now: number) =>
  [...all.values()].filter(({ tryAt }) => tryAt <= now);

const reminders = machine({
  state: () => new Map<string, Reminder>(),
  inputs: { add: z.object({ text: z.string().max(1000), date: z.iso.datetime({ offset: true }) }) },
  commands: {
    add(all, { text, date }, at) {
      const id = at.uuid();
      all.set(id, { id, text, tryAt: Date.parse(date), attempts: 0 });
      return { id };
    },
    /** The next attempt is planned before this one begins, in case its worker fails or dies. */
    take(all, _: undefined, at) {
      const due = dueOf(all, at.date).slice(0, 20);
      for (const one of due) one.tryAt = at.date + Math.min(10_000 * 2 ** one.attempts++, 3.6e6);
      return due;
    },
    remove: (all, id: string) => all.delete(id),
  },
  queries: { hasDue: (all, now: number) => dueOf(all, now).length > 0 },
});

const url = process.env["WEBHOOK_URL"] ?? "http://localhost:4000";
const cluster = await share({ ...fromEnv(), machine: reminders });
const app = Fastify().post("/reminders", ({ body }) => cluster.do.add(body as never));
app.delete<{ Params: { id: string } }>("/reminders/:id", (one) => cluster.do.remove(one.params.id));
console.log(await app.listen({ port: Number(process.env["PORT"] ?? 3000) }));

async function send({ id, text }: Reminder): Promise<void> {
  const [headers, signal] = [{ "idempotency-key": id }, AbortSignal.timeout(5000)];
  const response = await fetch(url, { method: "POST", headers, body: text, signal });
  await response.body?.cancel();
  if (!response.ok) throw new Error(`The receiver has answered ${response.status}`);
  await cluster.do.remove(id);
}

async function sendDue(): Promise<void> {
  if (!(await cluster.ask.hasDue(Date.now()))) return;
  // No reminder waits for another, so one that fails or hangs blocks only itself.
  for (const one of await cluster.do.take(undefined))
    send(one).catch((error) => console.error(`Reminder ${one.id} has failed: ${error}`));
}

for (; ; await sleep(1000)) await sendDue().catch(console.error);
