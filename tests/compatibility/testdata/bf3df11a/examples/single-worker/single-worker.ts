/** One process works, and another takes over when it fails. */

import { setTimeout as sleep } from "node:timers/promises";
import { fromEnv, type Lease, share } from "holdfast";

const cluster = await share(fromEnv());
await cluster.lead("invoice-poller", poll);

async function poll({ signal, token }: Lease): Promise<void> {
  for (; ; await sleep(500, undefined, { signal }))
    console.log(`process ${process.pid} polls in term ${token}`);
}
