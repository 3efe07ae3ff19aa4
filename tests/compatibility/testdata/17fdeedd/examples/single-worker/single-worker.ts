/** One member works, and another takes over when it fails. */

import { setTimeout as sleep } from "node:timers/promises";
import { fromEnv, open } from "holdfast";

const cluster = await open(fromEnv());
for await (const term of cluster.lead("invoice-poller"))
  while (!term.signal.aborted) {
    console.log(`member ${fromEnv().id} polls in term ${term.token}`);
    await sleep(500);
  }
