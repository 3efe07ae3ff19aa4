/** One member works, and another takes over when it fails. */

import { setTimeout as sleep } from "node:timers/promises";
import { fromEnv, type Lease, open } from "holdfast";

const cluster = await open(fromEnv());
await cluster.lead("invoice-poller", poll, { retryMs: 1000 });

async function poll({ signal, token }: Lease): Promise<void> {
  for (; ; await sleep(500, undefined, { signal }))
    console.log(`member ${fromEnv().id} polls in term ${token}`);
}
