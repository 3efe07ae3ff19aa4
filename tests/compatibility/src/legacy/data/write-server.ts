/**
 * Writes three servers. Node 1 has only a log, and is killed. Node 2 is stopped, with a snapshot
 * whose last change is a deletion. Node 3 is killed early, with a snapshot after a put.
 */

import { readdirSync } from "node:fs";
import { startServers } from "./servers.ts";
import { until } from "./surroundings.ts";

const [one, two, three] = await startServers();
for (let n = 0; n < 20; n++) {
  await one.post("put", { key: btoa(`key ${n % 7}`), value: btoa(`value ${n}`) });
  if (n !== 9) continue;
  await until(() => readdirSync("server/3").some((name) => name.endsWith(".snap")));
  await three.end("SIGKILL");
  await until(async () => ![0, 3].includes(Number((await one.status())?.["leader"])));
}
await two.post("put", { key: btoa("\0\xff"), value: btoa("\xff\0".repeat(100)) });
await two.post("put", { key: btoa("empty") });
await one.post("deleterange", { key: btoa("absent") });
await one.post("deleterange", { key: btoa("key 1"), range_end: btoa("key 3") });
// Each read was an entry.
for (let n = 0; n < 10; n++) await two.post("range", { key: btoa("key 0") });
await Promise.all([two.end("SIGTERM"), one.end("SIGKILL")]);
