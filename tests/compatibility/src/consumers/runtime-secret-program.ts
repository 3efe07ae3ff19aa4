/**
 * The application that `runtime-secret.ts` runs on each runtime. It is a member with
 * `HOLDFAST_SECRET`, and also has a directory of its own without any setting.
 */

import assert from "node:assert/strict";
import { connect, fromEnv, open, share } from "holdfast";

const PATIENT = { timeoutMs: 100_000 };
const options = fromEnv();
const member = await open(options);
await member.kv.put(`member ${options.id}`, new Uint8Array(1_000_000), PATIENT);

for (const [secret, reason] of [
  [process.env["HOLDFAST_SECRET"], undefined],
  ["none", /it needs a secret|the members' HOLDFAST_SECRET/],
  ["f".repeat(64), /it has another secret/],
] as const) {
  await using client = await connect({ secret });
  if (reason === undefined) await client.kv.put(`client ${options.id}`, "served", PATIENT);
  else {
    for await (const { kind } of client.events()) if (kind === "trouble") break;
    assert.match(client.status().trouble ?? "", reason);
  }
}

delete process.env["HOLDFAST_SECRET"];
const alone = { dir: `${options.dir}-alone` };
const [host, worker] = [await share(alone), await share(alone)];
const client = await connect(alone);
await worker.kv.put("card", "4111", PATIENT);
await host.close();
assert.equal((await client.kv.get("card", PATIENT))?.value, "4111");
console.log(`serves ${member.status().address} ${client.status().member}`);
