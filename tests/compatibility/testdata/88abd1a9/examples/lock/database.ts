/** Stands for your database: it refuses a write whose fence is lower than an earlier one. */

import { createServer } from "node:http";
import { argv } from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";

const PORT = Number(process.env["DATABASE_PORT"] ?? 7400);

export interface Payment {
  readonly order: number;
  /** The member that writes. */
  readonly by: number;
  readonly fence: number;
}

/** `update orders set paid_by = $by, fence = $fence where id = $order and fence < $fence` */
export async function update(payment: Payment): Promise<void> {
  const request = { method: "POST", body: JSON.stringify(payment) };
  const { ok } = await fetch(`http://127.0.0.1:${PORT}`, request);
  if (!ok) throw new Error(`The lock with token ${payment.fence} is not held any more`);
}

function serve(): void {
  let highest = 0;
  const server = createServer(async (request, response) => {
    let text = "";
    for await (const chunk of request) text += chunk;
    const { by, fence } = JSON.parse(text) as Payment;
    const isNewer = fence > highest;
    if (isNewer) highest = fence;
    await sleep(100);
    console.log(`member ${by} with fence ${fence}: ${isNewer ? "updated" : "refused"}`);
    response.writeHead(isNewer ? 200 : 409).end();
  });
  server.listen(PORT, "127.0.0.1", () => console.log("the database is ready"));
}

if (argv[1] === fileURLToPath(import.meta.url)) serve();
