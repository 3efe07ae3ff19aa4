/** Opens what `write-server` has stored, prints all of it, and goes on working with it. */

import { startServers } from "./servers.ts";

const ALL = { key: btoa("\0"), range_end: btoa("\0") };

const servers = await startServers();
for (const server of servers) console.log(JSON.stringify(await server.post("range", ALL)));
const put = { key: btoa("key 0"), value: btoa("new"), prev_kv: true };
console.log(JSON.stringify(await servers[2].post("put", put)));
console.log(JSON.stringify(await servers[1].post("range", { key: put.key })));
await Promise.all(servers.map((server) => server.end("SIGKILL")));
