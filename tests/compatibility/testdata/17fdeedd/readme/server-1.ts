/** From packages/server/README.md. */

import { openServer } from "@holdfast/server";

const server = await openServer({
  id: 1,
  dir: "data/server-1",
  listen: "127.0.0.1:0",               // for the other servers; use a fixed port in a real cluster
  peers: { 1: "127.0.0.1:7101" },      // all servers, including this one
  client: "127.0.0.1:0",               // for clients; 0 chooses a free port
});
const response = await fetch(`http://${server.address}/v3/kv/put`, {
  method: "POST",
  body: JSON.stringify({ key: btoa("color"), value: btoa("blue") }),
});
console.log(response.status);
await server.close();
