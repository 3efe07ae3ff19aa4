/** One member works, and another takes over when it fails. */

import { setTimeout as sleep } from "node:timers/promises";
import { fromEnv, open } from "holdfast";

const cluster = await open(fromEnv());
await cluster.lead("invoice-poller", async ({ signal, token }) => {
  for (; ; await sleep(500, undefined, { signal }))
    console.log(`member ${fromEnv().id} polls in term ${token}`);
});
