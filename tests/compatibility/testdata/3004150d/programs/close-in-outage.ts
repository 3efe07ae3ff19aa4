/** A client closes while its connection carries nothing for almost four seconds. */

import { once } from "node:events";
import { type AddressInfo, createConnection, createServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, open } from "holdfast";

const log = { debug() {}, info() {}, warn() {}, error() {} };
const member = await open({ dir: "outage", log });
let outage: Promise<void> | undefined;
const relay = createServer((front) => {
  const back = createConnection(Number(member.status().address.split(":").pop()), "127.0.0.1");
  back.on("error", () => front.destroy()).pipe(front);
  front.on("error", () => {}).on("close", () => back.destroy());
  front.on("data", async (bytes) => {
    await outage;
    if (!back.destroyed) back.write(bytes);
  });
});
await once(relay.listen(0, "127.0.0.1"), "listening");
const client = await connect({ members: [`127.0.0.1:${(relay.address() as AddressInfo).port}`], log });
await client.lock("primary", { ttlMs: 3_600_000 });
const finish = await new Promise<() => void>((started) => {
  client.once("export", () => new Promise<void>(started)).catch(() => {});
});

outage = sleep(3800);
finish();
await client.close({ graceMs: 500 });

console.log("holder:", (await member.holder("primary"))?.holder);
console.log("runs again:", await member.once("export", () => {}));
relay.close();
await member.close();
